/** The URL of a monitoring page. `given` is `host:port`, or the URL of the port, of the dashboard or of that page. Throws. */
export function monitorUrl(given: string, page: 'findings' | 'jsz' | 'stopz'): URL {
  const text = given.includes('://') ? given : `http://${given}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new Error('specify the address of a monitoring port, such as http://127.0.0.1:8222');
  url.pathname = url.pathname.replace(new RegExp(`(/(ui|${page}))?/*$`), `/${page}`);
  url.hash = '';
  url.search = '';
  return url;
}
