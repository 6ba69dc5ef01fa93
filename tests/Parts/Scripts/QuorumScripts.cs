using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.Parts.Scripts;

/// <summary>
/// The scripts in quorum/testdata of etcd's raft. QuorumProperties checks the same code against the definition of a
/// majority.
/// </summary>
public sealed class QuorumScripts
{
    private const string Room = "tests/Parts/Scripts/Quorum/";

    [Fact]
    public void majority_commit() => Run();

    [Fact]
    public void majority_vote() => Run();

    [Fact]
    public void joint_commit() => Run();

    [Fact]
    public void joint_vote() => Run();

    [Fact]
    public void Every_script_has_a_test() => ScriptFile.AssertTested(typeof(QuorumScripts), Room);

    private static void Run([CallerMemberName] string name = "") =>
        ScriptFile.Check(Room + name + ".txt", new QuorumScript());
}
