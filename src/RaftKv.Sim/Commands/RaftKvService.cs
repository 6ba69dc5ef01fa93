using RaftKv.Sim.Commands;
using RaftKv.Sim.Programs;

namespace RaftKv.Sim;

/// <summary>Adds RaftKv to the services that a <see cref="ProgramTest"/> can run.</summary>
public static class RaftKvService
{
    extension(SimService)
    {
        /// <summary>
        /// Returns a cluster of the real server program, on three hosts unless <see cref="SimService.WithCopies"/> says
        /// otherwise. Its connection string lists the endpoints, separated by commas.
        /// </summary>
        /// <param name="name">The name of the connection string. The hosts are NAME1, NAME2, …</param>
        /// <exception cref="FileNotFoundException">The server program is missing.</exception>
        public static SimService RaftKv(string name)
        {
            ArgumentException.ThrowIfNullOrEmpty(name);
            return new SimService(OptionsOf(name));
        }
    }

    internal static ServiceOptions OptionsOf(string name)
    {
        using var messages = new StringWriter();
        return new ServiceOptions
        {
            Name = name,
            Program = ServerProgram.Find(messages) ?? throw new FileNotFoundException($"{messages}".Trim()),
            Copies = 3,
            Port = 7000,
            Setup = "init",
            Arguments = "serve",
            FixedArguments = "--id {i} --data-directory /data/raftkv --allow-plaintext true --member={k}={host}:{port}",
            ConnectionString = "{endpoints}",
        };
    }
}
