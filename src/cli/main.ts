import { checkOperatorTimes } from '../auth/jwt/trust.ts';
import { errorText } from '../base/error-text.ts';
import { withIoWorkers } from '../io/late-workers.ts';
import { setBaselineOptions } from '../options/baseline-options.ts';
import { defaultOptions } from '../options/default-options.ts';
import { checkOptions } from '../options/validate/validate-options.ts';
import { nodePlatform } from '../platform/node/node.ts';
import { nodeConfigFiles } from '../platform/node/node-config-files.ts';
import { atOnce } from '../platform/work-turns.ts';
import { ProgramServer } from '../server/program-server.ts';
import { NodeNetwork } from '../transport/node-network.ts';
import { type CommandName, commandSummaries } from './command-summaries.ts';
import { asksForTable, type ConfigureParts, configure, type Outcome } from './configure.ts';
import { print } from './print.ts';
import { nameProcess } from './process-name.ts';
import type { Command } from './run-command.ts';
import { serve } from './serve.ts';
import { programName } from './version.ts';

type RunOutcome = Extract<Outcome, { kind: 'run' }>;

const commandLoaders: Record<CommandName, () => Promise<Command>> = {
  demo: async () => (await import('./demo-command.ts')).demoCommand,
  mkpasswd: async () => (await import('./mkpasswd.ts')).mkpasswd,
  store: async () => (await import('./store-command.ts')).storeCommand,
  doctor: async () => (await import('./doctor.ts')).doctorCommand,
  reload: async () => (await import('./reload/reload-command.ts')).reloadCommand,
  'can-stop': async () => (await import('./stop/can-stop-command.ts')).canStopCommand,
  backup: async () => (await import('./backup/backup-command.ts')).backupCommand,
  restore: async () => (await import('./restore/restore-command.ts')).restoreCommand,
  repair: async () => (await import('./repair/repair-command.ts')).repairCommand,
  declarations: async () => (await import('./declarations-command.ts')).declarationsCommand,
  oidc: async () => (await import('./oidc-command.ts')).oidcCommand,
  permissions: async () => (await import('./permissions-command.ts')).permissionsCommand,
  offload: async () => (await import('./offload/offload-command.ts')).offloadCommand,
  completion: async () => (await import('./completion.ts')).completionCommand,
  man: async () => (await import('./man-page.ts')).manCommand,
};

async function sendSignal(program: string, parameter: string): Promise<void> {
  const { machineProcesses, sendSignalCommand } = await import('./signal-command.ts');
  try {
    sendSignalCommand(parameter, machineProcesses);
  } catch (error) {
    print(2, `${program}: ${errorText(error)}\n`);
    process.exitCode = 1;
  }
}

async function run(program: string, outcome: RunOutcome): Promise<void> {
  print(2, outcome.warnings);
  await serve({
    program,
    options: outcome.options,
    reread: () => outcome.reread(),
    createServer: (context) => {
      const network = withIoWorkers(new NodeNetwork(), context.options.ioWorkers, context);
      return new ProgramServer({ ...context, network, pid: process.pid });
    },
  });
}

/**
 * The code that uses the table of all options is a large part of the program. A start with only flags does
 * not load it.
 */
async function readers(
  args: readonly string[],
): Promise<Pick<ConfigureParts, 'readConfigFile' | 'checkOptions' | 'jsonSchema'>> {
  if (!asksForTable(args))
    return { readConfigFile: () => '', checkOptions() {}, jsonSchema: () => '' };
  const { processConfigFileInPieces } = await import('../options/process-config.ts');
  const { checkReload } = await import('../options/reload/check-reload.ts');
  const { configJsonSchema } = await import('../options/reference/json-schema.ts');
  return {
    *readConfigFile(path, options) {
      return (yield* processConfigFileInPieces(path, nodeConfigFiles, options)).warningText;
    },
    checkOptions(options, next) {
      setBaselineOptions(options);
      checkOptions(options);
      // The operator of a running server may have expired since its start.
      const running = next === undefined ? [] : options.operatorJwts;
      const fresh = (next ?? options).operatorJwts.filter((jwt) => !running.includes(jwt));
      checkOperatorTimes(fresh, nodePlatform().clock.nowMs());
      if (next !== undefined) atOnce(checkReload(options, next));
    },
    jsonSchema: () => JSON.stringify(configJsonSchema(), null, 2),
  };
}

/** The program: `args` are the words after its name. */
async function main(scriptPath: string | undefined, args: readonly string[]): Promise<void> {
  const program = programName(scriptPath);
  const command = commandSummaries.find(({ name }) => name === args[0]);
  if (command !== undefined) {
    const { runCommand } = await import('./run-command.ts');
    process.exitCode = await runCommand(
      command.name,
      commandLoaders[command.name],
      args.slice(1),
      program,
    );
    return;
  }
  nameProcess(program, args);
  const outcome = configure(args, {
    program,
    io: nodeConfigFiles,
    emptyOptions: defaultOptions,
    ...(await readers(args)),
  });
  if (outcome.kind === 'signal') return sendSignal(program, outcome.signal);
  if (outcome.kind === 'run') return run(program, outcome);
  if (outcome.kind === 'check') {
    const { checkStart } = await import('./check-start.ts');
    process.exit(await checkStart(outcome.options, outcome.valid, outcome.next));
  }
  print(1, outcome.stdout);
  print(2, outcome.stderr);
  process.exitCode = outcome.code;
}

void main(process.argv[1], process.argv.slice(2));
