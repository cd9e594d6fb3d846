/**
 * The wire format of message batches. A message is encoded as its kind, its term and its own fields. Sender and receiver
 * are implied by the stream. Integers have a fixed width. That costs some bytes, but makes encoding and decoding plain
 * stores and loads, without the BigInts that generated Protobuf code would allocate for each entry.
 *
 * Changing a field, or adding a message kind or an error code, requires a new {@link formatVersion}. The exception is the address in
 * a forwarded change: a leader of a release before 0.6 could not record it, and refuses that message as malformed.
 *
 * The field `applied` of a heartbeat response precedes that message, as the `readSequence` of another heartbeat response with term 0 and
 * {@link appliedSession}. Releases before 0.6 decode that one too, and ignore it because of its term.
 */

import type { Entry, Message, NodeId, RaftErrorCode } from "@mon/raft";
import { RaftError } from "@mon/raft";
import type { Proposal } from "@mon/raft/core";
import type { ConfChangeStep, EntryType } from "@mon/raft/internal";
import { ByteReader } from "./byte-reader.ts";
import { ByteWriter } from "./byte-writer.ts";
import { isRaftErrorCode } from "./failure.ts";

/** The version of the wire format. It is sent in the opening message of each stream. */
export const formatVersion = 1;

/** The wire format uses indexes into these lists. Only ever append to them, and raise the format version when you do. */
const kinds: readonly Message["type"][] = [
  "vote",
  "preVote",
  "voteResponse",
  "preVoteResponse",
  "append",
  "appendResponse",
  "heartbeat",
  "heartbeatResponse",
  "snapshot",
  "timeoutNow",
  "propose",
  "proposeChange",
  "proposeResponse",
  "readIndex",
  "readIndexResponse",
  "transferLeadership",
  "stateHash",
  "diverged",
  "snapshotRequest",
];
const entryTypes: readonly EntryType[] = ["command", "noop", "config"];
const stepKinds: readonly ConfChangeStep["kind"][] = ["addVoter", "addLearner", "remove"];

/** Added to the kind of a step if an address follows its id. */
const withAddress = 0x80;

/** Marks the heartbeat response of term 0 that carries `applied`. Real responses of that term have session 0. */
const appliedSession = 1;

const kindNumbers = new Map(kinds.map((kind, number) => [kind, number]));

/** Upper bound on the encoded size of a message, excluding entries, proposals and strings. */
const fixedBytesMax = 96;
/** Encoded size of an entry and of a proposal, excluding their data. */
const entryBytes = 29;
const proposalBytes = 12;

/** Returns an upper bound on the encoded size of a message. O(entries). */
export function messageBytesMax(message: Message): number {
  switch (message.type) {
    case "append":
      return message.entries.reduce((sum, { data }) => sum + entryBytes + data.byteLength, fixedBytesMax);
    case "propose":
      return message.proposals.reduce(
        (sum, { data }) => sum + proposalBytes + data.byteLength,
        fixedBytesMax,
      );
    case "proposeChange":
      return message.change.steps.reduce(
        (sum, { id, address = "" }) => sum + 1 + textBytesMax(id) + textBytesMax(address),
        fixedBytesMax,
      );
    case "snapshot": {
      const { voters, learners, votersOutgoing, learnersNext } = message.snapshot.conf;
      const ids = [...voters, ...learners, ...votersOutgoing, ...learnersNext];
      return ids.reduce((sum, id) => sum + textBytesMax(id), fixedBytesMax);
    }
    case "proposeResponse":
      return fixedBytesMax + ("refused" in message.outcome ? textBytesMax(message.outcome.refused) : 0);
    case "transferLeadership":
      return fixedBytesMax + textBytesMax(message.target);
    case "stateHash":
    case "diverged":
      return fixedBytesMax + textBytesMax(message.hash);
    default:
      return fixedBytesMax;
  }
}

/** A UTF-16 unit is at most three bytes of UTF-8. */
function textBytesMax(text: string): number {
  return 4 + 3 * text.length;
}

/**
 * Encodes messages; the data of entries is copied once. O(bytes).
 *
 * @param headroom - bytes to leave free in the buffer before the batch, so that a frame header can be added without copying
 */
export function encodeBatch(messages: readonly Message[], headroom = 0): Uint8Array {
  const bytesMax = messages.reduce((sum, message) => sum + messageBytesMax(message), 0);
  const writer = new ByteWriter(bytesMax, headroom);
  for (const message of messages) writeMessage(writer, message);
  return writer.finish();
}

/**
 * Decodes a batch. The data of entries and proposals are views into `batch` if they make up at least a quarter of its
 * buffer. Otherwise they are copied, so that they do not keep a much larger buffer alive.
 *
 * @throws {RaftError} RAFT_MALFORMED, RAFT_INDEX_OVERFLOW
 */
export function decodeBatch(batch: Uint8Array, from: NodeId, to: NodeId): Message[] {
  const reader = new ByteReader(batch);
  const messages: Message[] = [];
  while (!reader.isAtEnd) messages.push(readMessage(reader, from, to));
  const dataBytes = messages.reduce((sum, message) => sum + dataBytesOf(message), 0);
  return dataBytes * 4 >= batch.buffer.byteLength ? messages : messages.map(withOwnData);
}

function writeMessage(writer: ByteWriter, message: Message): void {
  if (message.type === "heartbeatResponse" && message.applied !== undefined) {
    const { type, from, to, applied } = message;
    writeMessage(writer, { type, from, to, term: 0, session: appliedSession, readSequence: applied });
  }
  // The map has all kinds.
  writer.u8(kindNumbers.get(message.type)!);
  writer.u64(message.term);
  switch (message.type) {
    case "vote":
    case "preVote":
      writer.u64(message.lastIndex);
      writer.u64(message.lastTerm);
      writer.flag(message.transfer);
      writer.flag(message.newcomer);
      return;
    case "voteResponse":
    case "preVoteResponse":
      writer.flag(message.granted);
      return;
    case "append":
      writer.u64(message.session);
      writer.u64(message.prevIndex);
      writer.u64(message.prevTerm);
      writer.u64(message.commit);
      writer.u32(message.entries.length);
      for (const entry of message.entries) writeEntry(writer, entry);
      return;
    case "appendResponse":
      writer.u64(message.session);
      writer.u64(message.index);
      writer.flag(message.hint !== undefined);
      if (message.hint === undefined) return;
      writer.u64(message.hint.index);
      writer.u64(message.hint.term);
      return;
    case "heartbeat":
      writer.u64(message.session);
      writer.u64(message.commit.index);
      writer.u64(message.commit.term);
      writer.u64(message.readSequence);
      return;
    case "heartbeatResponse":
      writer.u64(message.session);
      writer.u64(message.readSequence);
      return;
    case "snapshot": {
      const { index, term, conf, confIndex, sizeBytes, crc32 } = message.snapshot;
      writer.u64(message.session);
      writer.u64(index);
      writer.u64(term);
      writeIds(writer, conf.voters);
      writeIds(writer, conf.learners);
      writeIds(writer, conf.votersOutgoing);
      writeIds(writer, conf.learnersNext);
      writer.u64(confIndex);
      writer.u64(sizeBytes);
      writer.u32(crc32);
      return;
    }
    case "timeoutNow":
      return;
    case "propose":
      writer.u64(message.requestId);
      writer.u32(message.proposals.length);
      for (const { data, timestampMs } of message.proposals) {
        writer.f64(timestampMs);
        writer.bytes(data);
      }
      return;
    case "proposeChange":
      writer.u64(message.requestId);
      writer.f64(message.change.timestampMs);
      writer.u32(message.change.steps.length);
      for (const { kind, id, address } of message.change.steps) {
        writer.u8(stepKinds.indexOf(kind) + (address === undefined ? 0 : withAddress));
        writer.text(id);
        if (address !== undefined) writer.text(address);
      }
      return;
    case "proposeResponse": {
      const { requestId, outcome } = message;
      writer.u64(requestId);
      writer.flag("refused" in outcome);
      if ("refused" in outcome) {
        writer.text(outcome.refused);
      } else {
        writer.u64(outcome.index);
        writer.u64(outcome.term);
      }
      return;
    }
    case "readIndex":
      writer.u64(message.requestId);
      return;
    case "readIndexResponse":
      writer.u64(message.requestId);
      writer.u64(message.index);
      return;
    case "transferLeadership":
      writer.text(message.target);
      return;
    case "stateHash":
    case "diverged":
      writer.u64(message.index);
      writer.text(message.hash);
      return;
    case "snapshotRequest":
      writer.u64(message.index);
      return;
    default:
      message satisfies never;
  }
}

function writeEntry(writer: ByteWriter, { index, term, type, data, timestampMs }: Entry): void {
  writer.u64(index);
  writer.u64(term);
  writer.u8(entryTypes.indexOf(type));
  writer.f64(timestampMs);
  writer.bytes(data);
}

function writeIds(writer: ByteWriter, ids: readonly NodeId[]): void {
  writer.u32(ids.length);
  for (const id of ids) writer.text(id);
}

function readMessage(reader: ByteReader, from: NodeId, to: NodeId): Message {
  const type = oneOf("a kind of message", kinds, reader.u8());
  const head = { from, to, term: reader.u64() };
  switch (type) {
    case "vote":
    case "preVote":
      return {
        type,
        ...head,
        lastIndex: reader.u64(),
        lastTerm: reader.u64(),
        transfer: reader.flag(),
        newcomer: reader.flag(),
      };
    case "voteResponse":
    case "preVoteResponse":
      return { type, ...head, granted: reader.flag() };
    case "append": {
      const session = reader.u64();
      const prevIndex = reader.u64();
      const prevTerm = reader.u64();
      const commit = reader.u64();
      const entries = listOf(reader, readEntry);
      return { type, ...head, session, prevIndex, prevTerm, entries, commit };
    }
    case "appendResponse": {
      const answer = { type, ...head, session: reader.u64(), index: reader.u64() } as const;
      return reader.flag() ? { ...answer, hint: { index: reader.u64(), term: reader.u64() } } : answer;
    }
    case "heartbeat": {
      const session = reader.u64();
      const commit = { index: reader.u64(), term: reader.u64() };
      return { type, ...head, session, commit, readSequence: reader.u64() };
    }
    case "heartbeatResponse": {
      const session = reader.u64();
      const readSequence = reader.u64();
      return head.term === 0 && session === appliedSession
        ? readResponseAfter(readSequence, reader, from, to)
        : { type, ...head, session, readSequence };
    }
    case "snapshot": {
      const session = reader.u64();
      const point = { index: reader.u64(), term: reader.u64() };
      const conf = {
        voters: listOf(reader, readId),
        learners: listOf(reader, readId),
        votersOutgoing: listOf(reader, readId),
        learnersNext: listOf(reader, readId),
      };
      const rest = { confIndex: reader.u64(), sizeBytes: reader.u64(), crc32: reader.u32() };
      return { type, ...head, session, snapshot: { ...point, conf, ...rest } };
    }
    case "timeoutNow":
      return { type, ...head };
    case "propose":
      return { type, ...head, requestId: reader.u64(), proposals: listOf(reader, readProposal) };
    case "proposeChange": {
      const requestId = reader.u64();
      const timestampMs = reader.f64();
      return { type, ...head, requestId, change: { steps: listOf(reader, readStep), timestampMs } };
    }
    case "proposeResponse": {
      const requestId = reader.u64();
      const outcome = reader.flag()
        ? { refused: readErrorCode(reader) }
        : { index: reader.u64(), term: reader.u64() };
      return { type, ...head, requestId, outcome };
    }
    case "readIndex":
      return { type, ...head, requestId: reader.u64() };
    case "readIndexResponse":
      return { type, ...head, requestId: reader.u64(), index: reader.u64() };
    case "transferLeadership":
      return { type, ...head, target: reader.text() };
    case "stateHash":
    case "diverged":
      return { type, ...head, index: reader.u64(), hash: reader.text() };
    case "snapshotRequest":
      return { type, ...head, index: reader.u64() };
  }
}

/** Reads the heartbeat response that follows its field `applied`. */
function readResponseAfter(applied: number, reader: ByteReader, from: NodeId, to: NodeId): Message {
  const type = oneOf("a kind of message", kinds, reader.u8());
  if (type !== "heartbeatResponse") {
    throw new RaftError(
      "RAFT_MALFORMED",
      `expected a heartbeat response after an applied index, got ${type}`,
    );
  }
  return { type, from, to, term: reader.u64(), session: reader.u64(), readSequence: reader.u64(), applied };
}

function readEntry(reader: ByteReader): Entry {
  const index = reader.u64();
  const term = reader.u64();
  const type = oneOf("a type of entry", entryTypes, reader.u8());
  const timestampMs = reader.f64();
  return { index, term, type, data: reader.bytes(), timestampMs };
}

function readProposal(reader: ByteReader): Proposal {
  const timestampMs = reader.f64();
  return { data: reader.bytes(), timestampMs };
}

function readStep(reader: ByteReader): ConfChangeStep {
  const number = reader.u8();
  const step = { kind: oneOf("a kind of step", stepKinds, number % withAddress), id: reader.text() };
  return number < withAddress ? step : { ...step, address: reader.text() };
}

function readId(reader: ByteReader): NodeId {
  return reader.text();
}

function readErrorCode(reader: ByteReader): RaftErrorCode {
  const code = reader.text();
  if (isRaftErrorCode(code)) return code;
  throw new RaftError("RAFT_MALFORMED", `expected the code of an error, got ${code.slice(0, 64)}`);
}

/** Reads a length-prefixed list. An excessive length fails when the input ends, so it cannot cause a large allocation. */
function listOf<T>(reader: ByteReader, read: (reader: ByteReader) => T): T[] {
  const list: T[] = [];
  for (let left = reader.u32(); left > 0; left--) list.push(read(reader));
  return list;
}

function oneOf<T>(what: string, values: readonly T[], number: number): T {
  const value = values[number];
  if (value !== undefined) return value;
  throw new RaftError("RAFT_MALFORMED", `expected ${what} below ${values.length}, got ${number}`);
}

function dataBytesOf(message: Message): number {
  if (message.type === "append") return message.entries.reduce((sum, { data }) => sum + data.byteLength, 0);
  if (message.type === "propose")
    return message.proposals.reduce((sum, { data }) => sum + data.byteLength, 0);
  return 0;
}

function withOwnData(message: Message): Message {
  if (message.type === "append") return { ...message, entries: message.entries.map(copied) };
  if (message.type === "propose") return { ...message, proposals: message.proposals.map(copied) };
  return message;
}

function copied<T extends { readonly data: Uint8Array }>(holder: T): T {
  return { ...holder, data: new Uint8Array(holder.data) };
}
