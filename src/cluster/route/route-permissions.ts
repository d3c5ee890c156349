import { PermissionSet } from '../../auth/permissions.ts';

type Rule = {
  readonly allow?: readonly string[] | undefined;
  readonly deny?: readonly string[] | undefined;
};

/** What may pass a route. The subjects of MQTT need no entry in an allow list, as in nats-server. */
export function routePermissions(
  imported: Rule | undefined,
  exported: Rule | undefined,
): PermissionSet {
  const withMqtt = ({ allow, deny }: Rule) => ({
    allow: allow?.length ? [...allow, '$MQTT.>'] : allow,
    deny,
  });
  return new PermissionSet({
    publish: imported && withMqtt(imported),
    subscribe: exported && withMqtt(exported),
    response: undefined,
  });
}
