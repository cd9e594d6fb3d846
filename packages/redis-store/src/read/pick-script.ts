import { Script } from "../servers/script.ts";

/**
 * Extracts the wanted values from values-only fragments on the server, so that the others are not sent. It writes nothing.
 *
 * KEYS: the bucket. ARGV: the number of series in the list, the ascending indexes of the wanted series as `u32`, then the fields.
 * For each field it returns a values-only encoding of just the wanted series, nil if the field is gone, or an empty string if it
 * is damaged.
 */
export const pickScript: Script = new Script(`
local bit_bytes, places = math.ceil(tonumber(ARGV[1]) / 8), {}
for i = 1, #ARGV[2], 4 do places[#places + 1] = struct.unpack('>I4', ARGV[2], i) end
local nibbles = { [0] = 0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4 }
local function ones(byte)
  local low = byte % 16
  return nibbles[low] + nibbles[(byte - low) / 16]
end
local function locate(bits)
  local starts, size, next = {}, bit_bytes, 1
  for i = 1, #bits do
    local byte = string.byte(bits, i)
    while places[next] and places[next] < 8 * i do
      local upper = bit.rshift(byte, 7 - places[next] % 8)
      starts[next] = upper % 2 == 1 and size + 8 * ones(upper) - 7
      next = next + 1
    end
    size = size + 8 * ones(byte)
  end
  return starts, size
end
local zero, rows = string.rep('\\0', 8), {}
local parts = { [0] = string.rep('\\255', math.ceil(#places / 8)) }
local known, starts, size
for i = 3, #ARGV do
  local row = redis.call('HGET', KEYS[1], ARGV[i])
  if row then
    -- Most fragments have the same presence bitmap as the previous one, so its offsets are reused.
    local bits = string.sub(row, 1, bit_bytes)
    if bits ~= known then known, starts, size = bits, locate(bits) end
    if #row == size then
      for j = 1, #places do parts[j] = starts[j] and string.sub(row, starts[j], starts[j] + 7) or zero end
      row = table.concat(parts, '', 0, #places)
    else
      row = ''
    end
  end
  rows[i - 2] = row
end
return rows
`);
