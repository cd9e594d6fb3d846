import { baselinePointsMin, LevelShiftFinder } from "./level-shift.ts";
import type { Profile } from "./profile.ts";

/** How a series differs in the window from the baseline. */
export interface Change {
  readonly kind: "rose" | "fell" | "appeared" | "stopped";
  /** Above 0 and at most 1. */
  readonly score: number;
  readonly before: number | undefined;
  readonly during: number | undefined;
  readonly sinceMs: number;
}

/** A change with a lower score is not reported. */
const scoreMin = 0.2;
/** The scores of series that appear, stop, or pause for the whole window. All are common, and rank below a clear shift. */
const scores = { appeared: 0.5, stopped: 0.6, paused: 0.45 } as const;
/** A gap is reported only if it is longer than both `intervals` times the baseline's longest sample interval, and `ms`. */
const silenceMin = { intervals: 3, ms: 60_000 } as const;

/** Decides whether a series changed: in its level, or by appearing or stopping. It is pure, and reuses its buffers. */
export class Detector {
  readonly #profile: Profile;
  readonly #shifts: LevelShiftFinder;

  constructor(profile: Profile) {
    this.#profile = profile;
    this.#shifts = new LevelShiftFinder(profile);
  }

  /** Examines the series that is loaded in the profile. Returns `sparse` if it has too few samples for a comparison. */
  examine(): Change | "unchanged" | "sparse" {
    const shift = this.#shifts.find();
    const presence = this.#appearance() ?? this.#silence();
    if (typeof shift === "string") return presence ?? shift;
    if (presence !== undefined && presence.score > shift.score) return presence;
    return shift.score >= scoreMin ? shift : "unchanged";
  }

  #appearance(): Change | undefined {
    const { length, baselineLength, firstsMs } = this.#profile;
    // A single sample may belong to a series whose interval is longer than the baseline.
    if (baselineLength > 0 || length < 2) return undefined;
    const during = this.#shifts.windowLevel;
    return { kind: "appeared", score: scores.appeared, before: undefined, during, sinceMs: firstsMs[0]! };
  }

  /** Finds the gap in the window that has the highest score. Like a shift, it may start in the second half of the baseline. */
  #silence(): Change | undefined {
    const { length, baselineLength, firstsMs, lastsMs, periods } = this.#profile;
    const { baselineStartMs, startMs, endMs } = periods;
    if (baselineLength < baselinePointsMin || lastsMs[baselineLength - 1]! < (baselineStartMs + startMs) / 2)
      return undefined;
    let intervalMs = 0;
    for (let i = 1; i < baselineLength; i++)
      intervalMs = Math.max(intervalMs, firstsMs[i]! - lastsMs[i - 1]!);
    const requiredMs = Math.max(silenceMin.intervals * intervalMs, silenceMin.ms);
    let best: Change | undefined;
    for (let i = baselineLength; i <= length; i++) {
      const sinceMs = lastsMs[i - 1]!;
      const untilMs = i < length ? firstsMs[i]! : endMs;
      if (untilMs - sinceMs <= requiredMs) continue;
      const share = (untilMs - Math.max(sinceMs, startMs)) / (endMs - startMs);
      const score = i < length ? scores.paused * Math.sqrt(share) : scores.stopped;
      if (score >= (best?.score ?? scoreMin))
        best = { kind: "stopped", score, before: this.#shifts.level, during: undefined, sinceMs };
    }
    return best;
  }
}
