/**
 * Writes a float as Go's verbs `%e`, `%f` and `%g` do.
 *
 * @param digits - decimal places, or significant digits for `g`; undefined for the shortest string that round-trips
 */
export function floatText(value: number, verb: "e" | "f" | "g", digits: number | undefined): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const size = Math.abs(value);
  if (verb === "f") return sign + fixed(size, digits ?? 6);
  const places = verb === "e" ? digits : digits === undefined ? undefined : Math.max(digits, 1) - 1;
  const [mantissa = "", exponentText] = exponential(size, places).split("e");
  const exponent = Number(exponentText);
  const withExponent = (text: string): string =>
    `${sign}${text}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
  if (verb === "e") return withExponent(mantissa);
  const significant = mantissa.replace(".", "").replace(/0+$/, "") || "0";
  const exponentMax = digits === undefined ? 6 : Math.max(digits, 1);
  if (exponent < -4 || exponent >= exponentMax) {
    return withExponent(significant.length > 1 ? `${significant[0]}.${significant.slice(1)}` : significant);
  }
  if (exponent < 0) return `${sign}0.${"0".repeat(-exponent - 1)}${significant}`;
  const whole = significant.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  const fraction = significant.slice(exponent + 1);
  return sign + whole + (fraction === "" ? "" : `.${fraction}`);
}

/** The maximum precision of `toFixed` and `toExponential`. */
const placesMax = 100;

function exponential(size: number, places: number | undefined): string {
  if (places === undefined) return size.toExponential();
  const [exact = "", exponent] = size.toExponential(placesMax).split("e");
  const even = evenTie(exact, places);
  return even === undefined ? size.toExponential(Math.min(places, placesMax)) : `${even}e${exponent}`;
}

function fixed(size: number, places: number): string {
  // From 1e21, toFixed uses an exponent. Such numbers are integers, so BigInt prints them exactly.
  if (size >= 1e21) return BigInt(size).toString() + (places > 0 ? `.${"0".repeat(places)}` : "");
  return evenTie(size.toFixed(placesMax), places) ?? size.toFixed(Math.min(places, placesMax));
}

/**
 * Handles rounding ties: Go rounds half to even, and JavaScript rounds half up.
 *
 * @returns the truncated number if it is a tie that must be rounded down, otherwise undefined
 */
function evenTie(exact: string, places: number): string | undefined {
  const end = exact.indexOf(".") + 1 + places;
  const kept = exact.slice(0, places === 0 ? end - 1 : end);
  return /^50*$/.test(exact.slice(end)) && /[02468]$/.test(kept) ? kept : undefined;
}
