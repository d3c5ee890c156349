/** Finds the route of a request, and decodes its arguments. */
import { HttpError } from './http-error.ts';
import { type Arguments, decodeArgument, decodeQuery, type ParameterName } from './parameters.ts';
import type { Route } from './route.ts';
import { ackRoutes } from './routes/acks.ts';
import { keyValueRoutes } from './routes/key-value.ts';
import { objectRoutes } from './routes/objects.ts';
import { streamRoutes } from './routes/streams.ts';
import { subjectRoutes } from './routes/subjects.ts';

export const routes: readonly Route[] = [
  ...subjectRoutes,
  ...streamRoutes,
  ...ackRoutes,
  ...keyValueRoutes,
  ...objectRoutes,
];
export const descriptionPath = '/v1/openapi.json';
export const healthPath = '/v1/healthz';
/** Load balancers ask for these unless they are told otherwise. */
export const isHealthPath = (path: string): boolean => [healthPath, '/healthz', '/'].includes(path);

export function pathParameters({ path }: Route): ParameterName[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map((match) => match[1] as ParameterName);
}

const table = routes.map((route) => ({
  route,
  names: pathParameters(route),
  pattern: new RegExp(`^${route.path.replace(/\{\w+\}$/, '(.*)').replace(/\{\w+\}/g, '([^/]*)')}$`),
}));

export function findRoute(method: string, path: string, query: string): [Route, Arguments] {
  for (const { route, names, pattern } of table) {
    const match = route.method === method ? pattern.exec(path) : null;
    if (match === null) continue;
    const args: Arguments = {};
    for (const [at, name] of names.entries()) args[name] = decodeArgument(name, match[at + 1]!);
    decodeQuery(query, route.query, args);
    return [route, args];
  }
  const allowed = methodsOf(path);
  throw new HttpError(405, `this route allows: ${allowed}`, { headers: ['Allow', allowed] });
}

/** As the header `Allow` lists them. Throws for a path that has no route. */
export function methodsOf(path: string): string {
  if (path === descriptionPath || isHealthPath(path)) return 'GET, HEAD';
  const found = table.filter(({ pattern }) => pattern.test(path));
  if (found.length === 0) throw new HttpError(404, `no such route; see ${descriptionPath}`);
  return found.map(({ route }) => (route.method === 'GET' ? 'GET, HEAD' : route.method)).join(', ');
}
