namespace RaftKv.Sim.Programs;

/// <summary>One build of a service, as one of its hosts starts it.</summary>
internal sealed record HostBuild(
    BuildAge Age, ProgramCode Code, string[] Arguments, IReadOnlyDictionary<string, string> Environment)
{
    public static HostBuild Of(
        BuildAge age, ProgramOptions options, ServiceOptions service, int copy, LoadedPrograms code)
    {
        var previous = age == BuildAge.Previous ? service.Previous : null;
        return new(
            age,
            previous is null ? code.Of(service) : code.PreviousOf(service),
            service.Split(previous?.Arguments ?? service.Arguments, copy),
            Variables.Of(options, service, copy, previous?.Environment));
    }

    public static string NameOf(BuildAge age) => age == BuildAge.New ? "new build" : "previous build";
}

/// <summary>The two builds of a deployment.</summary>
internal enum BuildAge
{
    Previous,
    New,
}
