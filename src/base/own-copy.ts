/** V8 copies slices that are shorter than this. */
const slicedMin = 13;

/**
 * A slice of a string keeps the whole of that string in memory. This returns the same text without that tie: slicing a joined
 * string makes V8 write the joined one out anew.
 */
export function ownCopy(text: string): string {
  return text.length < slicedMin ? text : ` ${text}`.slice(1);
}
