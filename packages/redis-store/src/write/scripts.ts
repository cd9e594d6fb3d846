import { evenWhenFull, Script } from "../servers/script.ts";
import { expiredStatus, lostStatus } from "./unit.ts";

/**
 * Moves a key's expiry forward to `at`, never back, or away for an empty text: EXPIREAT … GT would do nothing on a key without
 * one, and is not in Redis 6.2.
 */
const keep = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function keep(key, at)
  if at == '' then return redis.call('PERSIST', key) end
  local left = redis.call('PTTL', key)
  if left >= 0 and now + left >= tonumber(at) then return end
  redis.call('PEXPIREAT', key, at)
end
`;

/**
 * Moves the expiry of keys forward to an instant, never back. KEYS: any of one slot. ARGV: the instant, or an empty text for
 * never.
 */
export const keepScript: Script = new Script(`${keep}
for _, key in ipairs(KEYS) do keep(key, ARGV[1]) end
return redis.status_reply('OK')
`);

/**
 * The newest fragments of a host, by series list (R19). They are in one of two places:
 *
 * - In the host's hash: field `n`, series list and id of the fragment; value its instant and bytes.
 * - In an open block, by a latest pointer in the hash of its first bucket: field `t` and a name; value the fragment's field and the
 *   start of its bucket. The host's hash leads to the pointer: field `o`, series list and name; value the start of the block. A name
 *   is the id of a pointer writer, six bytes, and two more. Beside the pointer are the bytes of the series list, in field `s` and
 *   its id: as long as they exist, fragments of that bucket may have values alone, in longer fields that name the list.
 *
 * `supersede` takes a fragment for each series list, removes what is older, and returns the lists that have something newer. It
 * leaves fields of `own` alone, and pointers of the same block, which other writers move; except those of the pointer writer that
 * was replaced, and those beyond four of a list.
 *
 * `resolve` copies the fragments that the pointers of some blocks lead to into the host's hash, and removes the pointers. The
 * buckets that it needs are among the keys from `from` on. When some are missing it changes nothing and returns their starts, and
 * the script returns them: while a slot moves, only keys given to a script are certain to be on the server that runs it.
 *
 * `delete` removes fields of a bucket or of chunks and returns how many are left. The server that a slot is moving away from refuses
 * to touch a key once the script has emptied it, so nothing may be asked of one that has none left.
 */
const newest = `
local lengths = {}
local function delete(key, fields, from, to)
  local left = lengths[key] or redis.call('HLEN', key)
  for i = from, to, 500 do
    if left == 0 then break end
    left = left - redis.call('HDEL', key, unpack(fields, i, math.min(i + 499, to)))
  end
  lengths[key] = left
  return left
end
local function instant_of(value)
  return (struct.unpack('>i8', value))
end
local function drop_pointer(host, first, name)
  redis.call('HDEL', host, 'o' .. name)
  delete(first, { 't' .. string.sub(name, 9) }, 1, 1)
end
local function state(host, list, fragment, bytes)
  redis.call('HSET', host, 'n' .. list .. string.sub(fragment, 9), string.sub(fragment, 1, 8) .. bytes)
end
local function bytes_at(bucket, field)
  local bytes = redis.call('HGET', bucket, field)
  if not bytes or #field == 16 then return bytes end
  local list = redis.call('HGET', bucket, 's' .. string.sub(field, 17, 24))
  return list and struct.pack('>BI4', 0, #bytes) .. bytes .. list
end
local function supersede(host, first, block, fragments, former, own)
  local newer, pointers = {}, {}
  for _, field in ipairs(redis.call('HKEYS', host)) do
    local kind, list, name = string.sub(field, 1, 1), string.sub(field, 2, 9), string.sub(field, 2)
    local fragment = (kind == 'n' or kind == 'o') and not own[field] and fragments[list]
    if fragment then
      local instant = instant_of(fragment)
      local value = redis.call('HGET', host, field)
      if kind == 'n' and instant_of(value) < instant or kind == 'o' and tonumber(value) < block then
        redis.call('HDEL', host, field)
      elseif kind == 'n' and instant_of(value) > instant or kind == 'o' and tonumber(value) > block then
        newer[list] = true
      elseif kind == 'o' then
        pointers[list] = (pointers[list] or 0) + 1
        local pointer = redis.call('HGET', first, 't' .. string.sub(name, 9))
        local is_left = string.sub(name, 9, 14) == former or pointers[list] > 4
        if pointer and instant_of(pointer) > instant then
          newer[list] = true
        elseif not pointer or is_left and (instant_of(pointer) < instant or string.sub(pointer, 1, 16) == fragment) then
          drop_pointer(host, first, name)
        end
      end
    end
  end
  return newer
end
local function resolve(host, from, first_block, last_block)
  local buckets, missing = {}, {}
  for i = from, #KEYS do buckets[string.match(KEYS[i], '[^:]*$')] = KEYS[i] end
  local function bucket_at(start)
    local name = string.format('%.0f', start)
    if buckets[name] == nil then
      buckets[name] = false
      missing[#missing + 1] = name
    end
    return buckets[name]
  end
  local pointers, fragments = {}, {}
  for _, field in ipairs(redis.call('HKEYS', host)) do
    local block = string.sub(field, 1, 1) == 'o' and tonumber(redis.call('HGET', host, field))
    if block and block >= first_block and block <= last_block then
      local name, first = string.sub(field, 2), bucket_at(block)
      local pointer = first and redis.call('HGET', first, 't' .. string.sub(name, 9))
      local bucket = pointer and bucket_at(instant_of(string.sub(pointer, -8)))
      local bytes = bucket and bytes_at(bucket, string.sub(pointer, 1, -9))
      pointers[#pointers + 1] = { name = name, first = first, fragment = pointer and string.sub(pointer, 1, 16), bytes = bytes }
    end
  end
  if #missing > 0 then return missing end
  for _, pointer in ipairs(pointers) do
    drop_pointer(host, pointer.first, pointer.name)
    local list = string.sub(pointer.name, 1, 8)
    local known = fragments[list]
    if pointer.bytes and (not known or instant_of(known) < instant_of(pointer.fragment)) then fragments[list] = pointer.fragment end
  end
  if not next(fragments) then return end
  -- No pointer of the last block is left that its first bucket would have to be asked for.
  local newer = supersede(host, nil, last_block, fragments, '', {})
  for _, pointer in ipairs(pointers) do
    local list = string.sub(pointer.name, 1, 8)
    local is_newest = pointer.bytes and instant_of(pointer.fragment) == instant_of(fragments[list])
    if is_newest and not newer[list] then state(host, list, pointer.fragment, pointer.bytes) end
  end
end
`;

/**
 * Stores fragments of one bucket with all that may have to be set beside them: the newest fragments (R19), the bucket's place in
 * the index, the note that its block has something to pack, expiries, new series (R14, R18, R28). Once that is done for a series
 * list in an open block, plain commands are enough: as long as the pointer exists, so does all that the script has set.
 *
 * KEYS: host, bucket, the first bucket of the block, index, series, unpacked. ARGV: the version that the writer knows the host by, the
 * new version or an empty text, the starts of the bucket and of its block, when the bucket expires, when the rest does, how long
 * ago, by the server's clock, buckets began that leave the index (each of the three may be empty), the pointer writer that was
 * replaced (or an empty text), whether the host has series (1) or may have none, how many new ones there are, id and value of
 * each, how many series lists, these, each with the name of its pointer and its bytes (in a closed block: with eight zero
 * bytes and its bytes if it has fragments that are stored by their values, else alone), then field and
 * bytes of each fragment, first of the newest one of each list.
 * Returns the host's version when it is another, and a status when what the writer knows of the host is gone, or when the bucket would
 * expire at once; it has done nothing then. Else how many fields the host's hash has.
 */
export const writeScript: Script = new Script(`${keep}${newest}
local host, bucket, first, index, series, unpacked = unpack(KEYS)
local version = redis.call('HGET', host, 'v') or ''
local is_lost = version == '' and ARGV[1] ~= '' or ARGV[9] == '1' and redis.call('EXISTS', series) == 0
if is_lost then return redis.status_reply('${lostStatus}') end
if version ~= ARGV[1] then return version end
if ARGV[5] ~= '' and tonumber(ARGV[5]) <= now then return redis.status_reply('${expiredStatus}') end
if ARGV[2] ~= '' then redis.call('HSET', host, 'v', ARGV[2]) end
local at = 11 + 2 * tonumber(ARGV[10])
for i = 11, at - 2, 2 do
  local entry = redis.call('HGET', series, ARGV[i])
  if not entry or string.byte(entry) > string.byte(ARGV[i + 1]) then
    redis.call('HSET', series, ARGV[i], ARGV[i + 1])
  end
end
local lists = tonumber(ARGV[at])
local block = tonumber(ARGV[4])
redis.call('HSET', bucket, unpack(ARGV, at + lists + 1))
-- The writer's own pointers first: while a slot is on its way, a bucket that was empty for a moment could not be written again.
local fragments, own, no_pointer = {}, {}, string.rep('\\0', 8)
for i = 1, lists do
  local list, name = string.sub(ARGV[at + i], 1, 8), string.sub(ARGV[at + i], 9, 16)
  local fragment = ARGV[at + lists + 2 * i - 1]
  fragments[list] = string.sub(fragment, 1, 16)
  if name == no_pointer then
    redis.call('HSET', first, 's' .. list, string.sub(ARGV[at + i], 17))
  elseif name ~= '' then
    local pointer = redis.call('HGET', first, 't' .. name)
    if not pointer or instant_of(pointer) < instant_of(fragment) then
      pointer = fragment .. struct.pack('>i8', tonumber(ARGV[3]))
    end
    redis.call('HSET', first, 't' .. name, pointer, 's' .. list, string.sub(ARGV[at + i], 17))
    redis.call('HSET', host, 'o' .. list .. name, ARGV[4])
    redis.call('ZADD', index, ARGV[4], ARGV[4])
    own['o' .. list .. name] = true
  end
end
local newer = supersede(host, first, block, fragments, ARGV[8], own)
for i = 1, lists do
  local list, name = string.sub(ARGV[at + i], 1, 8), string.sub(ARGV[at + i], 9, 16)
  if (name == '' or name == no_pointer) and not newer[list] then
    state(host, list, fragments[list], bytes_at(bucket, ARGV[at + lists + 2 * i - 1]))
  end
end
redis.call('ZADD', index, ARGV[3], ARGV[3])
redis.call('ZADD', unpacked, ARGV[4], ARGV[4])
if ARGV[7] ~= '' then
  local oldest = string.format('(%.0f', now - tonumber(ARGV[7]))
  redis.call('ZREMRANGEBYSCORE', index, '-inf', oldest)
  redis.call('ZREMRANGEBYSCORE', unpacked, '-inf', oldest)
end
if ARGV[5] ~= '' then
  redis.call('PEXPIREAT', bucket, ARGV[5])
  if first ~= bucket then keep(first, ARGV[5]) end
end
for _, key in ipairs({ host, series, index, unpacked }) do keep(key, ARGV[6]) end
return redis.call('HLEN', host)
`);

/**
 * Resolves latest pointers. KEYS: host, buckets. ARGV: the start of the last block whose pointers are resolved. Returns the starts of
 * buckets that it lacks, when it has done nothing.
 */
export const resolveScript: Script = new Script(`${newest}
${evenWhenFull("KEYS[1]")}
return resolve(KEYS[1], 2, -math.huge, tonumber(ARGV[1])) or redis.status_reply('OK')
`);

/**
 * Registers hosts as changed. KEYS: registry, its log. ARGV: a name for the log, should it have none, then host ids. A log that
 * was lost continues after the changes that the registry still has.
 */
export const registerScript: Script = new Script(`
${evenWhenFull("KEYS[2]")}
if redis.call('HSETNX', KEYS[2], 'epoch', ARGV[1]) == 1 then
  local last = redis.call('ZREVRANGE', KEYS[1], 0, 0, 'WITHSCORES')[2]
  if last then redis.call('HSET', KEYS[2], 'changes', last) end
end
for i = 2, #ARGV do
  redis.call('ZADD', KEYS[1], redis.call('HINCRBY', KEYS[2], 'changes', 1), ARGV[i])
end
return redis.status_reply('OK')
`);

/**
 * Takes hosts out of the registry unless they have changed since. KEYS: registry, its log. ARGV: the change that was
 * seen and the id, of each host.
 */
export const unregisterScript: Script = new Script(`
local gone = {}
for i = 1, #ARGV, 2 do
  local change = redis.call('ZSCORE', KEYS[1], ARGV[i + 1])
  if change and tonumber(change) == tonumber(ARGV[i]) then gone[#gone + 1] = ARGV[i + 1] end
end
if #gone == 0 then return 0 end
redis.call('HINCRBY', KEYS[2], 'changes', 1)
return redis.call('ZREM', KEYS[1], unpack(gone))
`);

/**
 * Replaces newest fragments of a host by condensed ones. KEYS: host. ARGV: how many to remove, field and instant of each, then
 * field and value of those to add. Does nothing and returns 0 when one of those to remove has changed.
 */
export const condenseScript: Script = new Script(`
local host = KEYS[1]
local count = tonumber(ARGV[1])
for i = 2, 2 * count, 2 do
  if string.sub(redis.call('HGET', host, ARGV[i]) or '', 1, 8) ~= ARGV[i + 1] then return 0 end
end
for i = 2, 2 * count, 2 do
  redis.call('HDEL', host, ARGV[i])
end
for i = 2 + 2 * count, #ARGV, 2 do
  local known = redis.call('HGET', host, ARGV[i])
  if not known or struct.unpack('>i8', known) < struct.unpack('>i8', ARGV[i + 1]) then
    redis.call('HSET', host, ARGV[i], ARGV[i + 1])
  end
end
return 1
`);

/**
 * Sets metadata of a host. KEYS: host. ARGV: the new version, unless the host's is as high, when the host expires (or
 * empty), then field and value of each.
 */
export const describeScript: Script = new Script(`${keep}
local version = redis.call('HGET', KEYS[1], 'v')
local next = ARGV[1]
if version and tonumber(version) >= tonumber(next) then next = string.format('%.0f', tonumber(version) + 1) end
redis.call('HSET', KEYS[1], 'v', next)
for i = 3, #ARGV, 2 do redis.call('HSET', KEYS[1], ARGV[i], ARGV[i + 1]) end
keep(KEYS[1], ARGV[2])
return redis.status_reply('OK')
`);

/**
 * Removes buckets and their places in the index; what is newest stays. KEYS: host, index, unpacked, buckets that go, others. ARGV: the
 * start of the last of their blocks, up to which nothing is to be packed any more, then of each bucket that goes. Returns the starts
 * of buckets that it lacks, when it has done nothing.
 */
export const trimBucketsScript: Script = new Script(`${newest}
local missing = resolve(KEYS[1], 4, -math.huge, tonumber(ARGV[1]))
if missing then return missing end
for i = 4, #ARGV + 2 do
  if lengths[KEYS[i]] ~= 0 then redis.call('UNLINK', KEYS[i]) end
end
redis.call('ZREM', KEYS[2], unpack(ARGV, 2))
redis.call('ZREMRANGEBYSCORE', KEYS[3], '-inf', ARGV[1])
return redis.status_reply('OK')
`);

/**
 * Forgets series of a host whose newest samples are older than others, as long as the host is what was read of it.
 *
 * KEYS: host, series. ARGV: the version read, the new version (empty: the host goes altogether), how many fields say what is
 * newest, each of them and its instant (empty for one that leads to a pointer), how many of them go, these, then the ids of series that
 * go. Returns 1, or 0 when the host has changed and nothing was done.
 */
export const trimHostScript: Script = new Script(`
local host, series = KEYS[1], KEYS[2]
if (redis.call('HGET', host, 'v') or '') ~= ARGV[1] then return 0 end
local count = tonumber(ARGV[3])
for i = 4, 2 + 2 * count, 2 do
  local value = redis.call('HGET', host, ARGV[i])
  if not value or ARGV[i + 1] ~= '' and string.sub(value, 1, 8) ~= ARGV[i + 1] then return 0 end
end
local found = 0
for _, field in ipairs(redis.call('HKEYS', host)) do
  local kind = string.sub(field, 1, 1)
  if kind == 'n' or kind == 'o' then found = found + 1 end
end
if found ~= count then return 0 end
if ARGV[2] == '' then
  redis.call('UNLINK', host, series)
  return 1
end
local at = 4 + 2 * count
local gone = tonumber(ARGV[at])
for i = at + 1, at + gone do redis.call('HDEL', host, ARGV[i]) end
for i = at + gone + 1, #ARGV do redis.call('HDEL', series, ARGV[i]) end
redis.call('HSET', host, 'v', ARGV[2])
return 1
`);

/**
 * Deletes what a chunk or segment has replaced in a closed block, if it is there (R13); what is newest stays. KEYS: host, chunks, columns,
 * unpacked, index, the first bucket of the block, buckets. ARGV: the field of the chunk, start and end of its block (the end is empty
 * when more is to be deleted after this), how many other chunks go, their fields, how many columns, their fields, then for each
 * bucket how many fragments go, and their fields. Returns whether the chunk was there, or the starts of buckets that it lacks, when it
 * has done nothing.
 * The block is packed when these are all the buckets that the index has of it, and all are empty.
 */
export const replaceScript: Script = new Script(`${newest}
if redis.call('HEXISTS', KEYS[2], ARGV[1]) == 0 then return 0 end
local missing = resolve(KEYS[1], 6, tonumber(ARGV[2]), tonumber(ARGV[2]))
if missing then return missing end
local at = 4
local function delete_listed(key)
  local last = at + tonumber(ARGV[at])
  delete(key, ARGV, at + 1, last)
  at = last + 1
end
delete_listed(KEYS[2])
delete_listed(KEYS[3])
for i = 7, #KEYS do delete_listed(KEYS[i]) end
if ARGV[3] == '' then return 1 end
-- Series lists stay for as long as there are values. Values without one, and pointers that nothing leads to any more, came from a link
-- that was cut.
local first = KEYS[6]
local fields, is_there, is_used, unused = {}, {}, {}, {}
if lengths[first] ~= 0 then fields = redis.call('HKEYS', first) end
for _, field in ipairs(fields) do
  is_there[field] = true
  if #field == 30 then is_used['s' .. string.sub(field, 17, 24)] = true end
end
for _, field in ipairs(fields) do
  local is_left = #field == 16 or is_used[field] or is_there['s' .. string.sub(field, 17, 24)]
  if not is_left then unused[#unused + 1] = field end
end
delete(first, unused, 1, #unused)
local left = 0
for i = 7, #KEYS do left = left + lengths[KEYS[i]] end
if left == 0 and redis.call('ZCOUNT', KEYS[5], ARGV[2], ARGV[3]) == #KEYS - 6 then
  redis.call('ZREM', KEYS[4], ARGV[2])
end
return 1
`);

/**
 * Deletes what a segment has replaced, if it is there (R13), and leaves latest pointers and their fragments alone. KEYS: chunks,
 * columns, and if there are fragments the first bucket of their block, then their buckets. ARGV: the field of the segment (empty to
 * delete in any case), then for each key but the first bucket how many fields go, and these. Returns whether the segment was there.
 */
export const deletePackedScript: Script = new Script(`${newest}
if ARGV[1] ~= '' and redis.call('HEXISTS', KEYS[1], ARGV[1]) == 0 then return 0 end
local is_newest = {}
for _, field in ipairs(KEYS[3] and redis.call('HKEYS', KEYS[3]) or {}) do
  if #field == 9 and string.sub(field, 1, 1) == 't' then
    is_newest[string.sub(redis.call('HGET', KEYS[3], field), 1, -9)] = true
  end
end
local at = 2
for i, key in ipairs(KEYS) do
  if i ~= 3 then
    local last, fields = at + tonumber(ARGV[at]), {}
    for j = at + 1, last do
      if not is_newest[ARGV[j]] then fields[#fields + 1] = ARGV[j] end
    end
    delete(key, fields, 1, #fields)
    at = last + 1
  end
end
return 1
`);

/**
 * Removes the columns of a day that has no chunks. KEYS: chunks, columns. Returns how many keys went: a packer may have
 * written both meanwhile.
 */
export const unlinkOrphanScript: Script = new Script(`
if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
return redis.call('UNLINK', KEYS[2])
`);
