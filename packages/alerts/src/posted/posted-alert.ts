import type { Labels } from "@mon/promql";

/** What another program posts about one alert. */
export interface AlertPost {
  readonly labels: Labels;
  readonly annotations: ReadonlyMap<string, string>;
  readonly generatorUrl: string;
  readonly startsAtMs: number;
  readonly endsAtMs: number;
  /** Whether the sender gave no end, so that `endsAtMs` comes from `resolve_timeout`. */
  readonly isTimeout: boolean;
  /** Whether a broker sent it. It is then not forwarded to Alertmanagers, which could form a loop. */
  readonly isForwarded: boolean;
}

/** The result of all posts with the same labels. */
export interface PostedAlert extends AlertPost {
  /** Identifies the occurrence for notifications and acknowledgements. Unlike `startsAtMs`, later posts do not change it. */
  readonly activeAtMs: number;
  /** When it was last posted. It increases with each post, even if clocks differ. */
  readonly updatedAtMs: number;
  /** The latest end that any post has had. Until then, an outdated copy on another broker may be firing. */
  readonly endsAtMsMax: number;
  /** Whether the sender has posted this occurrence more than once. */
  readonly isRenewed: boolean;
}

/** Copies that became active within this time of each other come from a sender that posts to several brokers. */
const concurrentMsMax = 2_000;

/** Applies a post to the known alert with the same labels. */
export function applyPost(known: PostedAlert | undefined, post: AlertPost, nowMs: number): PostedAlert {
  const isRenewed = known !== undefined && Math.min(post.startsAtMs, nowMs) <= known.endsAtMs;
  return {
    ...post,
    ...(known !== undefined && overlaps(known, post) && mergedPeriod(known, post, nowMs)),
    activeAtMs: isRenewed ? known.activeAtMs : Math.min(post.startsAtMs, nowMs),
    updatedAtMs: Math.max(nowMs, (known?.updatedAtMs ?? 0) + 1),
    endsAtMsMax: Math.max(post.endsAtMs, known?.endsAtMsMax ?? 0),
    isRenewed,
  };
}

/** Merges the copies of two brokers. The later post wins. The result is `known` itself if the other copy adds nothing. */
export function mergeCopies(known: PostedAlert, other: PostedAlert): PostedAlert {
  const order = other.updatedAtMs - known.updatedAtMs || other.endsAtMs - known.endsAtMs;
  const [later, earlier] = order > 0 ? [other, known] : [known, other];
  const lagMs = later.activeAtMs - earlier.activeAtMs;
  const isConcurrent = lagMs > 0 && lagMs <= concurrentMsMax && later.activeAtMs < earlier.endsAtMs;
  return isConcurrent ? { ...later, activeAtMs: earlier.activeAtMs } : later;
}

/** Returns the size of an alert's strings in UTF-8. */
export function bytesOf({ labels, annotations, generatorUrl }: AlertPost): number {
  return Buffer.byteLength(labels.key + JSON.stringify([...annotations]) + generatorUrl);
}

function overlaps({ startsAtMs, endsAtMs }: AlertPost, post: AlertPost): boolean {
  return [post.startsAtMs, post.endsAtMs].some((atMs) => startsAtMs < atMs && atMs < endsAtMs);
}

/** As in Alertmanager, the earlier start applies, and only a post that resolves the alert can make an explicit end earlier. */
function mergedPeriod(
  known: AlertPost,
  post: AlertPost,
  nowMs: number,
): Pick<AlertPost, "endsAtMs" | "startsAtMs"> {
  const keepsLaterEnd = post.endsAtMs <= nowMs ? known.endsAtMs <= nowMs : !known.isTimeout;
  return {
    startsAtMs: Math.min(known.startsAtMs, post.startsAtMs),
    endsAtMs: keepsLaterEnd ? Math.max(known.endsAtMs, post.endsAtMs) : post.endsAtMs,
  };
}
