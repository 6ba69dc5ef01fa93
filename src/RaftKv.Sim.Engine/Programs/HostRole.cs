namespace RaftKv.Sim.Programs;

/// <summary>The role of a <see cref="ProgramHost"/>, which decides how the end of its program is judged.</summary>
/// <param name="Kind">The kind of its program.</param>
/// <param name="Ended">Gets the exit code when the program has ended by itself, and does not start again.</param>
internal sealed record HostRole(HostKind Kind, Action<ProgramHost, int> Ended)
{
    /// <inheritdoc cref="ServiceOptions.Restarts"/>
    public bool Restarts { get; init; }

    /// <summary>The program's arguments; null: those of its build.</summary>
    public string[]? Arguments { get; init; }

    /// <summary>The properties that the client's process checks.</summary>
    public PropertyChecks? Checks { get; init; }

    /// <summary>Serves the outside APIs in the client's process.</summary>
    public ApiServer? ApiServer { get; init; }

    public static HostRole Migration { get; } = new(HostKind.Migration, ExpectSuccess(Deployment.MigrationSucceeds));

    public static HostRole Server(ServiceOptions service, ProgramOptions options) =>
        new(service.Kind == ServiceKind.Redis ? HostKind.Redis : HostKind.Server, ExpectSuccess("programs succeed"))
        {
            Restarts = service.Restarts || options.Restarts,
        };

    /// <summary>The role of a server while it runs its setup.</summary>
    public HostRole ForSetup(string[] arguments) =>
        new(Kind, ExpectSuccess("the setup succeeds")) { Arguments = arguments };

    private static Action<ProgramHost, int> ExpectSuccess(string property) => (host, code) =>
    {
        if (code == 0)
            return;
        host.World.Fail(property, $"{host.Node} has ended with exit code {code}; its last output: {host.LastOutput}");
    };
}

/// <summary>The kinds of programs in a system.</summary>
internal enum HostKind
{
    Server,

    /// <summary><see cref="Garnet"/>, which is none of the user's programs.</summary>
    Redis,

    /// <summary>The migration of a deployment, which runs again after an outage.</summary>
    Migration,

    Client,
}
