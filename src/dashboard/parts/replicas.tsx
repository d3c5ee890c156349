import type { Group } from '../../monitor/dashboard/documents.ts';
import { count } from '../format.ts';
import { Badge, Text, type Tone } from './layout.tsx';

type Replica = NonNullable<Group['replicas']>[number];

/** The members of a group, its leader first. `self` is the name of this server. */
export function Replicas({ group, self }: { group: Group | undefined; self: string }) {
  if (group === undefined) return null;
  const { leader, replicas = [] } = group;
  const followers = [...new Set([self, ...replicas.map(({ name }) => name)])].filter(
    (name) => name !== leader,
  );
  return (
    <span class="badges">
      {leader ? (
        <Badge tone="good">
          <Text of={leader} /> leads
        </Badge>
      ) : (
        <Badge tone="bad">no leader</Badge>
      )}
      {followers.sort().map((name) => {
        const [tone, state] = stateOf(
          replicas.find((one) => one.name === name),
          leader === self,
        );
        return (
          <Badge key={name} tone={tone}>
            <Text of={name} /> {state}
          </Badge>
        );
      })}
    </span>
  );
}

/** Only a leader knows how far the others are. */
function stateOf(replica: Replica | undefined, leads: boolean): [Tone, string] {
  if (replica?.offline) return ['bad', 'offline'];
  if (!leads || replica?.current !== false) return ['plain', ''];
  return ['warn', replica.lag ? `${count(replica.lag)} behind` : 'not current'];
}
