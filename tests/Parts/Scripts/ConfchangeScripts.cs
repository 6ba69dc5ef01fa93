using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.Parts.Scripts;

/// <summary>
/// The scripts in confchange/testdata of etcd's raft: possible and impossible changes of membership. There, they are
/// function calls. Here, they are proposals to a leader, so that all checks take part.
/// </summary>
public sealed class ConfchangeScripts
{
    private const string Room = "tests/Parts/Scripts/Confchange/";

    [Fact]
    public void zero() => Run();

    [Fact]
    public void update() => Run();

    [Fact]
    public void simple_safety() => Run();

    [Fact]
    public void simple_idempotency() => Run();

    [Fact]
    public void simple_promote_demote() => Run();

    [Fact]
    public void joint_safety() => Run();

    [Fact]
    public void joint_idempotency() => Run();

    [Fact]
    public void joint_autoleave() => Run();

    [Fact]
    public void joint_learners_next() => Run();

    [Fact]
    public void Every_script_has_a_test() => ScriptFile.AssertTested(typeof(ConfchangeScripts), Room);

    private static void Run([CallerMemberName] string name = "") =>
        ScriptFile.Check(Room + name + ".txt", new InteractionScript());
}
