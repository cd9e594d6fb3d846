import { evenWhenFull, Script } from "../servers/script.ts";
import { expiredStatus, lostStatus } from "./unit.ts";

/**
 * Lua prelude that defines `keep(key, at)`. It extends a key's expiry to `at` and never shortens it; an empty string removes the
 * expiry. EXPIREAT … GT cannot be used: it ignores keys without an expiry, and Redis 6.2 does not have it.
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

/** Extends the expiry of keys, and never shortens it. KEYS: any keys of one slot. ARGV: the new expiry, or empty for never. */
export const keepScript: Script = new Script(`${keep}
for _, key in ipairs(KEYS) do keep(key, ARGV[1]) end
return redis.status_reply('OK')
`);

/**
 * Lua prelude that maintains the newest fragment of each series list of a host (R19). That fragment is in one of two places:
 *
 * - In the host's hash. The field is `n` + series list id + fragment id + timestamp, and the value is the timestamp and the bytes.
 * - In a bucket of an open block, where a latest pointer refers to it. The pointer is in the hash of the block's first bucket: its
 *   field is `t` + name, and its value is the fragment's field and bucket start. The host's hash refers to the pointer with the
 *   field `o` + series list id + name, whose value is the block start. A name is a pointer writer's six-byte id and a two-byte
 *   number. The first bucket also holds the series list, in the field `s` + id, so its fragments may be stored as values only.
 *
 * `supersede` takes one fragment for each series list, removes older entries, and returns the lists that have a newer entry. It
 * keeps the fields in `own`. It also keeps the pointers of the same block, which other writers still move, unless they belong to
 * the replaced pointer writer `former` or their list has more than four.
 *
 * `resolve` copies the targets of the pointers in a range of blocks into the host's hash, and removes the pointers. It expects the
 * buckets in KEYS from index `from` on, because during a slot migration only declared keys are certain to be on this server. If
 * any are missing, it changes nothing and returns their starts.
 *
 * `delete` removes fields from a hash and returns how many remain. It tracks the length itself, because a server that is migrating
 * the slot away refuses any access to a key that the script has emptied.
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
  local instant = string.sub(fragment, 1, 8)
  redis.call('HSET', host, 'n' .. list .. string.sub(fragment, 9) .. instant, instant .. bytes)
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
    local list = string.sub(field, 2, 9)
    local fragment = fragments[list]
    local kind = fragment and not own[field] and string.sub(field, 1, 1)
    if kind == 'n' or kind == 'o' then
      local instant, name = instant_of(fragment), string.sub(field, 2)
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
  -- All pointers of the last block are gone, so supersede does not need its first bucket.
  local newer = supersede(host, nil, last_block, fragments, '', {})
  for _, pointer in ipairs(pointers) do
    local list = string.sub(pointer.name, 1, 8)
    local is_newest = pointer.bytes and instant_of(pointer.fragment) == instant_of(fragments[list])
    if is_newest and not newer[list] then state(host, list, pointer.fragment, pointer.bytes) end
  end
end
`;

/**
 * Stores the fragments of one bucket, and updates everything that refers to them: the newest fragments (R19), the bucket index,
 * the set of unpacked blocks, expiries and new series (R14, R18, R28). After it has run for a series list in an open block, plain
 * commands suffice, because everything that the script has set exists for as long as the pointer does.
 *
 * KEYS: host, bucket, the first bucket of the block, index, series, unpacked.
 *
 * ARGV:
 * - 1, 2: the host version that the writer expects, and the new version (empty if unchanged)
 * - 3, 4: the start of the bucket, and the start of its block
 * - 5, 6: the expiry of the bucket, and the expiry of the host's other keys (empty for never)
 * - 7: the age, by the server's clock, at which entries are removed from the index (empty for never)
 * - 8: the id of the replaced pointer writer, or empty
 * - 9: `1` if the host is known to have series, otherwise empty
 * - 10: the number of new series, followed by the id and value of each
 * - the number of series lists, followed by one argument for each: its id, pointer name and bytes. In a closed block the name is
 *   eight zero bytes, and both name and bytes are omitted if the list has no values-only fragments.
 * - the field and bytes of each fragment, starting with the newest fragment of each list
 *
 * Returns the number of fields in the host's hash. It writes nothing and returns the host's version if that is not the expected
 * one, `LOST` if the host's hash or series have disappeared, and `EXPIRED` if the bucket would expire immediately.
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
for from = 11, at - 2, 1000 do
  local ids, new, size = {}, {}, 0
  for i = from, math.min(from + 998, at - 2), 2 do ids[#ids + 1] = ARGV[i] end
  for i, entry in ipairs(redis.call('HMGET', series, unpack(ids))) do
    local value = ARGV[from + 2 * i - 1]
    if not entry or string.byte(entry) > string.byte(value) then
      new[size + 1], new[size + 2], size = ids[i], value, size + 2
    end
  end
  if size > 0 then redis.call('HSET', series, unpack(new)) end
end
local lists = tonumber(ARGV[at])
local block = tonumber(ARGV[4])
redis.call('HSET', bucket, unpack(ARGV, at + lists + 1))
-- Set this writer's pointers before removing others: during a slot migration, an emptied bucket cannot be written again.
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
 * Resolves latest pointers. KEYS: host, buckets. ARGV: the start of the last block whose pointers are resolved. If it needs
 * buckets that are not in KEYS, it changes nothing and returns their starts.
 */
export const resolveScript: Script = new Script(`${newest}
${evenWhenFull("KEYS[1]")}
return resolve(KEYS[1], 2, -math.huge, tonumber(ARGV[1])) or redis.status_reply('OK')
`);

/**
 * Registers hosts as changed. KEYS: registry, its log. ARGV: an epoch to use if the log has none, then host ids. If the log was
 * lost, its counter continues from the highest change number in the registry.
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
 * Removes hosts from the registry unless they have changed again. KEYS: registry, its log. ARGV: for each host, the change number
 * that the caller saw, and the host id.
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
 * Replaces newest fragments of a host with condensed ones. KEYS: host. ARGV: the number of fragments to remove, the field and
 * timestamp of each, then the field and value of each fragment to add. If a fragment to remove has changed, it does nothing and
 * returns 0.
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
 * Sets metadata of a host. KEYS: host. ARGV: the new version (raised above the stored one if necessary), the host's expiry (or
 * empty for never), then the field and value of each entry.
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
 * Removes buckets and their index entries, but first copies the host's newest fragments into its hash. If it needs buckets that
 * are not in KEYS, it changes nothing and returns their starts.
 *
 * KEYS: host, index, unpacked, the buckets to remove, further buckets that pointers lead to. ARGV: the start of the last affected
 * block (it and all earlier blocks leave the unpacked set), then the start of each bucket to remove.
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
 * Removes old series and their newest fragments from a host, or the whole host. Returns 1, or does nothing and returns 0 if the
 * host has changed since the caller read it.
 *
 * KEYS: host, series. ARGV: the version that was read; the new version (empty to remove the host); the number of `n` and `o`
 * fields that were read, then each field and its timestamp (empty for an `o` field); the number of fields to remove, then those
 * fields; finally the ids of the series to remove.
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
 * Deletes the data that a new chunk or segment replaces in a closed block, provided that the replacement exists (R13). The host's
 * newest fragments are first copied into its hash. The block leaves the unpacked set if KEYS has all of its indexed buckets and
 * they are now empty.
 *
 * KEYS: host, chunks, columns, unpacked, index, the first bucket of the block, buckets. ARGV: the field of the replacement; the
 * start and end of the block (the end is empty if another call follows); then a count and that many fields to delete for chunks,
 * for columns, and for each bucket.
 *
 * Returns 1, or 0 if the replacement does not exist. If it needs buckets that are not in KEYS, it changes nothing and returns
 * their starts.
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
-- Keep a series list while values-only fragments use it. Fragments without their list, and unreferenced pointers, arrived late
-- from a broken link, and are deleted.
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
 * Deletes the data that a segment replaces, provided that the segment exists (R13). It keeps latest pointers and their fragments.
 * Returns 1, or 0 if the segment does not exist.
 *
 * KEYS: chunks, columns, and, if there are fragments, the first bucket of their block and then their buckets. ARGV: the field of
 * the segment (empty to delete unconditionally), then a count and that many fields to delete for each key except the first
 * bucket.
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
 * Removes the columns key of a day that has no chunks key. KEYS: chunks, columns. Returns the number of keys removed, which is 0
 * if a packer has written both keys meanwhile.
 */
export const unlinkOrphanScript: Script = new Script(`
if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
return redis.call('UNLINK', KEYS[2])
`);
