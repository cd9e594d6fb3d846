/** The reasons for which a broker refuses a token. */
const REASONS: readonly (readonly [english: RegExp, chinese: string])[] = [
  [/^a token or a certificate is needed to .*/, "需要令牌或证书"],
  [/^the token is not one of this cluster$/, "该令牌不属于此集群，或已被吊销"],
  [/^the token was revoked$/, "该令牌已被吊销"],
  [/^the token expired at (.*)/, "该令牌已于 $1 过期"],
  [/^the role (\S+) may not call .*/, "角色 $1 无权执行此操作"],
  [/^too many wrong tokens came from this address$/, "来自此地址的无效令牌过多，请稍后重试"],
  [/^this broker is still catching up with its cluster.*/, "此 Broker 仍在与集群同步"],
];

/** Translates the broker's reason for a refusal. A reason that is not known is quoted. */
export function chineseRefusal(reason: string): string {
  const parts = reason.split("; ").map((part) => {
    const known = REASONS.find(([english]) => english.test(part));
    return known === undefined ? `Broker 返回：${part}` : part.replace(...known);
  });
  return `${parts.join("；")}。`;
}
