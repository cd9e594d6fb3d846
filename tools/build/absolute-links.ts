import path from "node:path";

/** The URL prefix of the repository's files. GitHub redirects it for folders. */
export const repositoryUrl = "https://github.com/mon-broker/mon/blob/main/";

/**
 * Points the relative links of a Markdown page to the repository, so that they work in a registry and in `node_modules`.
 *
 * @param folder - the page's folder, relative to the repository
 */
export function withAbsoluteLinks(page: string, folder: string): string {
  return page.replace(/^```.*?^```$|\]\((?![a-z]+:|#)([^)\s]+)\)/gms, (match, target?: string) =>
    target === undefined ? match : `](${repositoryUrl}${path.posix.join(folder, target)})`,
  );
}
