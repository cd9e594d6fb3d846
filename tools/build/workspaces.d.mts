export function workspaceFolders(root: string): string[];
export function packageFolders(root: string): string[];
export function publishedFolders(root: string): string[];
export function publicLibraryFolders(root: string): string[];
