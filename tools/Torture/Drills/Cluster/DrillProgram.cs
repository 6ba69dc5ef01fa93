namespace RaftKv.Torture.Drills;

/// <summary>A program that serves etcd's API.</summary>
/// <param name="Name">The heading of its column.</param>
/// <param name="Server">The command that takes etcd's flags.</param>
/// <param name="Clerk">The command of its own client; <see langword="null"/> for etcd.</param>
internal sealed record DrillProgram(string Name, IReadOnlyList<string> Server, IReadOnlyList<string>? Clerk)
{
    /// <summary>The command that prints the program's own version.</summary>
    public string[] AskingVersion => [.. Clerk?.SkipLast(1) ?? Server, "--version"];

    public static DrillProgram OfRaftKv(string name, IReadOnlyList<string> command) =>
        new(name, [.. command, "etcd"], [.. command, "client"]);

    public static DrillProgram OfEtcd(string file) => new("etcd", [file], Clerk: null);
}
