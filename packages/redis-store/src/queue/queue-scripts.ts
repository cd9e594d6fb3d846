import { Script } from "../servers/script.ts";

// A taking is one `take` call of a consumer. It has a unique name, a list with the items that it took, and a lease. Each item
// begins with its arrival time.

/** Defines `now` from the server's clock, so that the brokers' clocks need not agree. */
const clock = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
`;

/**
 * Defines `remember(state, taken)`, which is called before the items of a taking lose their place in the order of arrival. The field
 * `since` of the state then bounds the arrival time of all such items, until the partition has been empty.
 */
const remember = `
local function remember(state, taken)
  local first = redis.call('LINDEX', taken, 0)
  if not first then return end
  local arrival = struct.unpack('>d', first)
  local since = tonumber(redis.call('HGET', state, 'since') or '0')
  if since == 0 or arrival < since then redis.call('HSET', state, 'since', string.format('%.0f', arrival)) end
end
`;

/**
 * Appends an item. Returns 1 if it was added, 0 if the partition is full, or the negated age of the oldest item if that is too
 * old.
 *
 * KEYS: queue, leases, state. ARGV: the partition's byte limit, the maximum age of its oldest item, the TTL of the keys (both in
 * milliseconds), the item.
 */
export const offerScript: Script = new Script(`${clock}
local queue, leases, state = KEYS[1], KEYS[2], KEYS[3]
local head = redis.call('LINDEX', queue, 0)
local bytes = tonumber(redis.call('HGET', state, 'bytes') or '0')
if not head and redis.call('EXISTS', leases) == 0 then
  redis.call('HSET', state, 'bytes', 0, 'since', 0)
  bytes = 0
end
local size = #ARGV[4] + 8
if bytes + size > tonumber(ARGV[1]) then return 0 end
if head then
  local age = now - struct.unpack('>d', head)
  if age > tonumber(ARGV[2]) then return -age end
end
redis.call('RPUSH', queue, struct.pack('>d', now) .. ARGV[4])
redis.call('HINCRBY', state, 'bytes', size)
redis.call('PEXPIRE', queue, ARGV[3])
redis.call('PEXPIRE', state, ARGV[3])
return 1
`);

/**
 * Moves items to a taking's list, and returns them. If the call is repeated for the same taking, it returns the same items.
 *
 * KEYS: queue, leases, state, taken. ARGV: the taking, the duration of its lease, the TTL of the keys (both in milliseconds), the
 * maximum number of items, and the byte limit, which the last item may exceed.
 */
export const takeScript: Script = new Script(`${clock}
local queue, leases, state, taken = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local items = redis.call('LRANGE', taken, 0, -1)
if #items == 0 then
  local size = 0
  while #items < tonumber(ARGV[4]) and size < tonumber(ARGV[5]) do
    local item = redis.call('LMOVE', queue, taken, 'LEFT', 'RIGHT')
    if not item then break end
    items[#items + 1] = item
    size = size + #item
  end
end
if #items == 0 then return items end
redis.call('ZADD', leases, now + tonumber(ARGV[2]), ARGV[1])
for i = 1, 4 do redis.call('PEXPIRE', KEYS[i], ARGV[3]) end
return items
`);

/** Deletes all items of a taking, and its lease. KEYS: leases, state, taken. ARGV: the taking. */
export const finishScript: Script = new Script(`
local size = 0
for _, item in ipairs(redis.call('LRANGE', KEYS[3], 0, -1)) do size = size + #item end
redis.call('UNLINK', KEYS[3])
redis.call('ZREM', KEYS[1], ARGV[1])
if size > 0 then redis.call('HINCRBY', KEYS[2], 'bytes', -size) end
return size
`);

/**
 * Replaces the items of a taking with those that must be retried later. They get the current time as their arrival time, so that
 * the age of the oldest item measures whether the queue is drained, not how long a server has been down. Returns the number of
 * items, or 0 if the taking has already been reclaimed.
 *
 * KEYS: queue, leases, state, taken. ARGV: the taking, the retry delay, the TTL of the keys (both in milliseconds), the items.
 */
export const postponeScript: Script = new Script(`${clock}${remember}
local state, taken = KEYS[3], KEYS[4]
local size = 0
for _, item in ipairs(redis.call('LRANGE', taken, 0, -1)) do size = size - #item end
if size == 0 then return 0 end
remember(state, taken)
local before = redis.call('LLEN', taken)
for i = 4, #ARGV do
  redis.call('RPUSH', taken, struct.pack('>d', now) .. ARGV[i])
  size = size + #ARGV[i] + 8
end
-- Remove the old items last: during a slot migration, the server refuses any access to a key that the script has emptied.
redis.call('LTRIM', taken, before, -1)
redis.call('HINCRBY', state, 'bytes', size)
redis.call('ZADD', KEYS[2], now + tonumber(ARGV[2]), ARGV[1])
for i = 1, 4 do redis.call('PEXPIRE', KEYS[i], ARGV[3]) end
return #ARGV - 3
`);

/** Returns the takings whose lease has expired. KEYS: leases. ARGV: the maximum number to return. */
export const overdueScript: Script = new Script(`${clock}
return redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', now, 'LIMIT', 0, ARGV[1])
`);

/**
 * Moves the items of a taking back to the front of the queue if its lease has expired, and returns their number. KEYS: queue,
 * leases, state, taken. ARGV: the taking.
 */
export const reclaimScript: Script = new Script(`${clock}${remember}
local lease = redis.call('ZSCORE', KEYS[2], ARGV[1])
if not lease or tonumber(lease) > now then return 0 end
remember(KEYS[3], KEYS[4])
local count = redis.call('LLEN', KEYS[4])
for _ = 1, count do redis.call('LMOVE', KEYS[4], KEYS[1], 'RIGHT', 'LEFT') end
redis.call('ZREM', KEYS[2], ARGV[1])
return count
`);

/**
 * Reads the state of a partition. KEYS: queue, leases, state. Returns the number of items that are not taken, the bytes of all items,
 * the age of the first item, the number of takings, and an upper bound for the age of items that were postponed or put back.
 */
export const statsScript: Script = new Script(`${clock}
local head = redis.call('LINDEX', KEYS[1], 0)
local takings = redis.call('ZCARD', KEYS[2])
local bytes, since = 0, 0
if head or takings > 0 then
  bytes = tonumber(redis.call('HGET', KEYS[3], 'bytes') or '0')
  since = tonumber(redis.call('HGET', KEYS[3], 'since') or '0')
end
local age = head and now - struct.unpack('>d', head) or 0
return {redis.call('LLEN', KEYS[1]), bytes, age, takings, since > 0 and now - since or 0}
`);
