/*
 * The Lua scripts of the plain layout. Each touches one key, so it can follow that key while a cluster moves its slot, and
 * needs no hash tag.
 *
 * The scripts of a write take the time at which the key expires as ARGV[1], in milliseconds. They also change their key every time,
 * even when it has the content already: WAIT only waits for what its own connection has written (R10).
 */
import { evenWhenFull } from "../servers/script.ts";

/** Moves the expiry of the key to ARGV[1], but never back (R18). `PEXPIREAT … GT` would need Redis 7. */
const extendExpiry = `
local now, ttl = redis.call('TIME'), redis.call('PTTL', KEYS[1])
if ttl == -1 or now[1] * 1000 + now[2] / 1000 + ttl < tonumber(ARGV[1]) then
  redis.call('PEXPIREAT', KEYS[1], ARGV[1])
end`;

/**
 * Stores a report in `data`, or in `data:<id>` if `data` has another one (P2). ARGV: expiry, JSON, id. Returns 0 if the key has
 * expired at once.
 */
export const setDataScript = `
local first = redis.call('HGET', KEYS[1], 'data')
redis.call('HSET', KEYS[1], (not first or first == ARGV[2]) and 'data' or 'data:' .. ARGV[3], ARGV[2])
redis.call('PEXPIREAT', KEYS[1], ARGV[1])
return redis.call('EXISTS', KEYS[1])`;

/** Adds data keys to the index. ARGV: expiry, then a timestamp and a key name for each. */
export const addToIndexScript: string = `
for i = 2, #ARGV, 2 do redis.call('ZADD', KEYS[1], ARGV[i], ARGV[i + 1]) end${extendExpiry}`;

/** Moves `last_seen` forward (R19). ARGV: expiry, timestamp. */
export const setLastSeenScript: string = `
local seen = redis.call('HGET', KEYS[1], 'last_seen')
redis.call('HSET', KEYS[1], 'last_seen', seen and tonumber(seen) > tonumber(ARGV[2]) and seen or ARGV[2])${extendExpiry}`;

/** Sets metadata. ARGV: expiry, then names and values. */
export const setMetadataScript: string = `
for i = 2, #ARGV, 2 do redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1]) end${extendExpiry}`;

/**
 * Moves last values forward, and keeps the smallest kind (R4). ARGV: expiry, then series, timestamp, kind and value for each
 * sample. Returns the number of new series.
 */
export const setLatestScript: string = `
local added = 0
for i = 2, #ARGV, 4 do
  local time, kind, values = ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]
  local oldTime, oldKind, oldValues = (redis.call('HGET', KEYS[1], ARGV[i]) or ''):match('^%[(.-),(.-),(.*)%]$')
  if oldTime then
    if tonumber(oldKind) < tonumber(kind) then kind = oldKind end
    if tonumber(oldTime) > tonumber(time) then time, values = oldTime, oldValues
    elseif oldTime == time then values = oldValues:find(values, 1, true) and oldValues or oldValues .. ',' .. values end
  end
  added = added + redis.call('HSET', KEYS[1], ARGV[i], '[' .. time .. ',' .. kind .. ',' .. values .. ']')
end${extendExpiry}
return added`;

/** Deletes a field unless it has changed since it was read. ARGV: field, value. Returns 1 if it was deleted. */
export const deleteFieldScript = `
return redis.call('HGET', KEYS[1], ARGV[1]) == ARGV[2] and redis.call('HDEL', KEYS[1], ARGV[1]) or 0`;

/** Deletes a host's hash unless the host has reported since. ARGV: `last_seen` as it was read, or "". Returns 1 if it was deleted. */
export const deleteHostScript = `
return (redis.call('HGET', KEYS[1], 'last_seen') or '') == ARGV[1] and redis.call('UNLINK', KEYS[1]) or 0`;

/** Replaces a field unless it has changed since it was read. ARGV: field, value, the new value or an empty string to delete it. */
export const replaceFieldScript: string = `
${evenWhenFull("KEYS[1]")}
if redis.call('HGET', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
if ARGV[3] == '' then redis.call('HDEL', KEYS[1], ARGV[1]) else redis.call('HSET', KEYS[1], ARGV[1], ARGV[3]) end`;
