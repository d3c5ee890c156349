/** Whether a `Host` header, in lower case, is an address or a name that no stranger can own and point at this server. */
export const isAddressOrLocalName = (host: string): boolean =>
  /^(?:[\d.]+|\[[^\]]+\]|[^.:]*|[^:]+\.localhost)(?::\d+)?$/.test(host);
