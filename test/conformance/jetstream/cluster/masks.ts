/** What depends on which server of a cluster was chosen, and on how far the others are at the moment. */
const rules: [RegExp, string][] = [
  [/(\\?"(?:leader|server)\\?": ?\\?")S[123]/g, '$1S1'],
  [/\b([SC]-R\d[FM]-)[0-9A-Za-z]{8}\b/g, '$1<id>'],
  [
    /\{\\?"name\\?":\\?"S[123]\\?",\\?"current\\?":\w+,\\?"active\\?":[^,]+,(?:\\?"lag\\?":\d+,)?\\?"peer\\?":\\?"\w{8}\\?"\}/g,
    '<peer>',
  ],
  // Routes take numbers of connections, too.
  [/(127\.0\.0\.1\\?",\\?"id\\?":)\d+/g, '$1<cid>'],
  // nats-server may answer before it has noted the time.
  [/\\?"leader_since\\?":\\?"<time>\\?",/g, ''],
  // Servers tell each other of their bytes and requests now and then.
  [/(memory\\?":)\d+(,\\?"storage\\?":)\d+/g, '$1<size>$2<size>'],
  [/(\\?"total\\?":)\d+(,\\?"errors\\?":)\d+(?:,\\?"inflight\\?":\d+)?/g, '$1<count>$2<count>'],
];

export function maskCluster(text: string): string {
  return rules.reduce((masked, [pattern, by]) => masked.replace(pattern, by), text);
}
