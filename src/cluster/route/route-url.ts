import { parseGoUrl, UrlError } from '../../options/read/go-url.ts';
import type { OptionUrl } from '../../options/types.ts';

/** Undefined for what leads nowhere. */
export function readRouteUrl(text: string): OptionUrl | undefined {
  try {
    const url = parseGoUrl(text);
    return url.hostname === '' || url.port === '' ? undefined : url;
  } catch (error) {
    if (error instanceof UrlError) return undefined;
    throw error;
  }
}
