import { evenWhenFull, Script } from "../servers/script.ts";

/** Sets the host's delete token, KEYS[1], to ARGV[1]. Packers that read the host's data earlier can then no longer publish it. */
const changeToken = `
${evenWhenFull("KEYS[2]")}
redis.call('SET', KEYS[1], ARGV[1], 'PX', 86400000)
`;

/**
 * Replaces fragments that still exist with their remaining samples. A bucket that is left with only series lists is removed.
 *
 * KEYS: delete token, bucket. ARGV: the new token, then for each fragment its field, and the field and bytes of its replacement,
 * which are empty if no samples remain.
 */
export const cutFragmentsScript: Script = new Script(`${changeToken}
local bucket = KEYS[2]
for i = 2, #ARGV, 3 do
  if ARGV[i + 1] ~= '' and redis.call('HEXISTS', bucket, ARGV[i]) == 1 then
    redis.call('HSET', bucket, ARGV[i + 1], ARGV[i + 2])
  end
  redis.call('HDEL', bucket, ARGV[i])
end
for _, field in ipairs(redis.call('HKEYS', bucket)) do
  if #field ~= 9 or string.sub(field, 1, 1) ~= 's' then return 1 end
end
redis.call('UNLINK', bucket)
return 1
`);

/**
 * Replaces a chunk or segment with its remaining samples. Returns 0, and replaces nothing, if the old one is gone.
 *
 * KEYS: delete token, chunks, columns. ARGV: the new token, the old field, the number of old columns and their fields. If samples
 * remain, these are followed by the new field and header, and the field and value of each new column.
 */
export const cutPackedScript: Script = new Script(`${changeToken}
local chunks, columns = KEYS[2], KEYS[3]
if redis.call('HEXISTS', chunks, ARGV[2]) == 0 then return 0 end
local rest = 4 + tonumber(ARGV[3])
if ARGV[rest] then redis.call('HSET', chunks, ARGV[rest], ARGV[rest + 1]) end
for i = rest + 2, #ARGV, 2 do redis.call('HSET', columns, ARGV[i], ARGV[i + 1]) end
local left = redis.call('PTTL', chunks)
if left > 0 then redis.call('PEXPIRE', columns, left) end
for i = 4, rest - 1 do redis.call('HDEL', columns, ARGV[i]) end
redis.call('HDEL', chunks, ARGV[2])
return 1
`);

/**
 * Replaces newest fragments of a host, removes series, and raises the host's version.
 *
 * KEYS: host, series. ARGV: the new version (raised above the stored one if necessary); `1` to remove the host if no series
 * remain, or empty; the number of newest fragments to remove, then the field and timestamp of each; the number to add, then the
 * field and value of each; finally the ids of the series to remove.
 */
export const forgetScript: Script = new Script(`
local host, series = KEYS[1], KEYS[2]
${evenWhenFull("host")}
local version = redis.call('HGET', host, 'v')
if not version then return 0 end
redis.call('HSET', host, 'v', string.format('%.0f', math.max(tonumber(ARGV[1]), math.floor(tonumber(version)) + 1)))
local made = 4 + 2 * tonumber(ARGV[3])
for i = 4, made - 2, 2 do
  if string.sub(redis.call('HGET', host, ARGV[i]) or '', 1, 8) == ARGV[i + 1] then redis.call('HDEL', host, ARGV[i]) end
end
local ids = made + 1 + 2 * tonumber(ARGV[made])
for i = made + 1, ids - 2, 2 do
  local known = redis.call('HGET', host, ARGV[i])
  if not known or struct.unpack('>i8', known) < struct.unpack('>i8', ARGV[i + 1]) then
    redis.call('HSET', host, ARGV[i], ARGV[i + 1])
  end
end
for i = ids, #ARGV do redis.call('HDEL', series, ARGV[i]) end
if ARGV[2] ~= '' and redis.call('EXISTS', series) == 0 then redis.call('UNLINK', host) end
return 1
`);
