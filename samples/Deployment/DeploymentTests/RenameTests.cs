using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class RenameTests(ITestOutputHelper output)
{
    [Fact]
    public void InOneStep() => Deploy(previous: "Original", next: "Renamed");

    [Fact]
    public void Expand() => Deploy(previous: "Original", next: "Expanded");

    [Fact]
    public void Contract() => Deploy(previous: "Expanded", next: "Contracted");

    private void Deploy(string previous, string next) => ProgramTest.Of(
            SimService.Postgres("db"),
            SimService.Of("accounts", PathOf(next)).WithCopies(2).WithSetup("migrate")
                .WithPrevious(PathOf(previous), migration: "migrate", rollback: true))
        .Client(Users.SignUpAsync)
        .WithProgress(output.WriteLine)
        .Run(firstSeed: 1, lastSeed: 10);

    private static string PathOf(string project)
    {
        var folder = Path.GetRelativePath("../../..", ".");
        return $"../../../../{project}/{folder}/{project}.dll";
    }
}
