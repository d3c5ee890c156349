/** The message of whatever was thrown. */
export function errorText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** For operators: the same with the path of the file, if the error has one that its message lacks. */
export function fileErrorText(error: unknown): string {
  const text = errorText(error);
  const { path } = error as { readonly path?: string };
  return path === undefined || text.includes(path) ? text : `${text} '${path}'`;
}
