using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Users can log in after the restore of a snapshot in etcd's format, or the operator is told.</summary>
public sealed class ExportedPasswordTests
{
    [Fact]
    public void A_snapshot_has_new_and_changed_passwords() => Run(async lab =>
    {
        await lab.AsRootAsync(new AuthUserAddRequest { Name = "eve", Password = "apple" });
        await lab.AsRootAsync(new AuthUserChangePasswordRequest { Name = "eve", Password = "pear" });

        var restored = await SaveAndRestoreAsync(lab);

        Assert.Equal(QuickHasher.InFormOfBcrypt(RootPassword), HashOf(restored, "root"));
        Assert.Equal(QuickHasher.InFormOfBcrypt("pear"), HashOf(restored, "eve"));
        Assert.Collection(
            UsersInBackup.Describe(restored), line => Assert.Contains("2 users", line, StringComparison.Ordinal),
            line => Assert.Contains("brings back the users", line, StringComparison.Ordinal));
    });

    [Fact]
    public void An_old_password_is_exported_after_its_next_login_and_no_token_ends() => Run(async lab =>
    {
        var token = await lab.LogInAsync("root", RootPassword);
        await ForgetExportHashesAsync(lab);
        var revision = RestoredUsers.Of(lab.Server.StateMachine).Revision;
        Assert.Null(await lab.LogInAsync("root", "wrong"));
        var remarks = string.Join('\n', UsersInBackup.Describe(await SaveAndRestoreAsync(lab)));
        Assert.Contains("the user 'root' cannot log in", remarks, StringComparison.Ordinal);
        Assert.Contains("--disable-auth", remarks, StringComparison.Ordinal);

        await Task.WhenAll(lab.LogInAsync("root", RootPassword), lab.LogInAsync("root", RootPassword));

        Assert.Equal(QuickHasher.InFormOfBcrypt(RootPassword), HashOf(await SaveAndRestoreAsync(lab), "root"));
        Assert.Equal(revision, RestoredUsers.Of(lab.Server.StateMachine).Revision);
        var list = new AuthUserListRequest();
        Assert.Null(await lab.Begin(list, token: token).End);
    });

    [Fact]
    public void A_login_never_undoes_a_change_of_the_password() => Run(async lab =>
    {
        for (var delayMs = -6; delayMs < 12; delayMs++)
        {
            await lab.AsRootAsync(new AuthUserChangePasswordRequest { Name = "root", Password = "old" });
            await ForgetExportHashesAsync(lab);
            var change = new AuthUserChangePasswordRequest { Name = "root", Password = "new" };

            await Task.WhenAll(
                AfterAsync(-delayMs, () => lab.LogInAsync("root", "old")),
                AfterAsync(delayMs, () => lab.AsRootAsync(change)));

            Assert.Null(await lab.LogInAsync("root", "old"));
            Assert.Equal(QuickHasher.InFormOfBcrypt("new"), HashOf(await SaveAndRestoreAsync(lab), "root"));
        }

        async Task AfterAsync(int milliseconds, Func<Task> call)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, milliseconds)), lab.Platform.Time);
            await call();
        }
    });

    [Theory]
    [InlineData(36, true)]
    [InlineData(37, false)]
    public void A_password_of_more_than_72_bytes_is_not_exported(int umlauts, bool isExported) => Run(async lab =>
    {
        var password = new string('ä', umlauts);
        await lab.AsRootAsync(new AuthUserAddRequest { Name = "eve", Password = password });
        Assert.NotNull(await lab.LogInAsync("eve", password));

        var restored = await SaveAndRestoreAsync(lab);

        Assert.Equal(
            isExported ? [] : ["eve"], RestoredUsers.LockedOut(RestoredUsers.Of(restored)).Select(user => user.Name));
    });

    [Fact]
    public void A_restore_can_turn_authentication_off_and_keeps_the_users() => Run(async lab =>
    {
        var restored = await SaveAndRestoreAsync(lab);
        var expected = RestoredUsers.Of(restored);
        expected.Enabled = false;

        RestoredUsers.DisableAuthentication(restored);

        Assert.Equal(expected, RestoredUsers.Of(SnapshotImage.Reopen(restored)));
    });

    private static ByteString HashOf(KvStateMachine store, string name) =>
        RestoredUsers.Of(store).Users.Single(user => user.Name == name).Password.Hash;

    /// <summary>Leaves the users as an older release has stored them.</summary>
    private static async Task ForgetExportHashesAsync(UsersLab lab)
    {
        await using var member = await lab.ConnectAsync(null);
        var users = RestoredUsers.Of(lab.Server.StateMachine);
        foreach (var user in users.Users)
            user.Password.ExportHash = ByteString.Empty;
        await member.CompareAndSwapAsync(UserRules.Key, await member.GetAsync(UserRules.Key), users.ToByteArray());
    }

    private static async Task<KvStateMachine> SaveAndRestoreAsync(UsersLab lab)
    {
        var call = lab.Begin(new SnapshotRequest(), "root");
        Assert.Null(await call.End);
        using var image = new SnapshotImage([.. call.Responses.Cast<SnapshotResponse>().SelectMany(part => part.Blob)]);
        return image.Restore();
    }
}
