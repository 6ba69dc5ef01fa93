using RaftKv.Maintenance;
using RaftKv.Node.Commands;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Backup jobs that share a directory.</summary>
public sealed class BackupClaimTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly BackupNames _names = new("a", 0);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Jobs_of_the_same_second_get_different_names()
    {
        var now = DateTime.UnixEpoch;
        File.WriteAllText(_directory.File(_names.At(now)), "finished");

        using var first = BackupClaim.Take(_directory.Path, _names, now);
        using var second = BackupClaim.Take(_directory.Path, _names, now);

        Assert.Distinct([_names.At(now), first.Name, second.Name]);
    }

    [Fact]
    public void Only_the_remains_of_a_killed_backup_are_deleted()
    {
        using var running = BackupClaim.Take(_directory.Path, _names, DateTime.UnixEpoch);
        File.WriteAllText(_directory.File($"{running.Name}.tmp"), "stalled");
        File.WriteAllText(_directory.File("notes.tmp"), "foreign");
        var others = Directory.GetFiles(_directory.Path);
        var killed = _names.At(DateTime.UnixEpoch.AddDays(1));
        foreach (var suffix in (string[])[".tmp", ".part.tmp.tmp", ".claim.tmp"])
            File.WriteAllText(_directory.File(killed + suffix), "");

        BackupClaim.DeleteRemains(_directory.Path, _names, DateTime.UtcNow);
        Assert.Equal(others.Length + 3, Directory.GetFiles(_directory.Path).Length);
        BackupClaim.DeleteRemains(_directory.Path, _names, DateTime.UtcNow.AddDays(1));

        Assert.Equal(others.Order(), Directory.GetFiles(_directory.Path).Order());
    }
}
