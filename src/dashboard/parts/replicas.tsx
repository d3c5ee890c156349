import type { Group, ReplicaFacts } from '../../monitor/survey/facts.ts';
import type { AssetRow } from '../../monitor/survey/rows.ts';
import { count } from '../format.ts';
import { Badge, Text, type Tone } from './layout.tsx';

/** The members of a group, its leader first. `self` is the server that tells of it. */
export function Replicas({ group, self }: { group: Group; self: string }) {
  const { replicas } = group;
  const isLost = replicas.some(({ name, offline }) => name === group.leader && offline);
  const leader = isLost ? '' : group.leader;
  const followers = [...new Set([self, ...replicas.map(({ name }) => name)])].filter(
    (name) => name !== leader,
  );
  return (
    <span class="badges">
      {leader ? (
        <Member name={leader} state={['good', 'leader']} />
      ) : (
        <Badge tone="bad">no leader</Badge>
      )}
      {followers.sort().map((name) => {
        const replica = replicas.find((one) => one.name === name);
        return <Member key={name} name={name} state={stateOf(replica, leader === self)} />;
      })}
    </span>
  );
}

/** Where a stream or consumer is, also if it has one copy or nobody has reported it. */
export function Copies({ row }: { row: AssetRow }) {
  if (row.group !== undefined) return <Replicas group={row.group} self={row.server} />;
  const stateOfHolder = (name: string): State => {
    if (row.lostHolders.includes(name)) return ['bad', 'offline'];
    return row.presence === 'reported' ? ['plain', ''] : ['warn', 'no report'];
  };
  return (
    <span class="badges">
      {row.holders.map((name) => (
        <Member key={name} name={name} state={stateOfHolder(name)} />
      ))}
    </span>
  );
}

type State = [Tone, string];

function Member({ name, state: [tone, word] }: { name: string; state: State }) {
  return (
    <Badge tone={tone}>
      <Text of={name} /> {word}
    </Badge>
  );
}

/** Only a leader knows how far the others are. */
function stateOf(replica: ReplicaFacts | undefined, leads: boolean): State {
  if (replica?.offline) return ['bad', 'offline'];
  if (!leads || replica?.current !== false) return ['plain', ''];
  return ['warn', replica.lag ? `${count(replica.lag)} behind` : 'not current'];
}
