/** Why acknowledged data may have been lost, in the words of the log and of the finding. */

const texts = {
  election:
    'a majority of its replicas had lost data or unsynced writes when they elected a leader',
  'consumer election':
    'a majority of the replicas of a consumer had lost data or unsynced writes when they elected a leader',
  'consumer state': 'a consumer with one replica has lost its files, and has begun again',
  'older store': 'its only replica is in a store that was replaced by an older copy',
  'meta election':
    'a majority of the servers had lost data when they elected a meta leader, so the latest changes to streams and consumers may be undone',
  removal: 'a majority of its replicas were on servers that were removed while they were away',
  'consumer removal':
    'a majority of the replicas of a consumer were on servers that were removed while they were away',
  rescue:
    'a rescue has let a minority of the servers elect a meta leader, so the latest changes to streams and consumers may be undone',
  unlisted:
    'the list of the affected streams is too long or was damaged, so only the log names them',
} as const;

export type LossCause = keyof typeof texts;

export const lossCauses = Object.keys(texts) as readonly LossCause[];

/** A newer server may report a cause that this one does not know. */
export function lossText(cause: string): string {
  const known = lossCauses.find((one) => one === cause);
  return known === undefined ? cause : texts[known];
}
