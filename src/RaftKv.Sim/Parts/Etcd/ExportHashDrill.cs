using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Sim.Etcd;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Logs in with a password from a release without bcrypt hashes. The first login must add the hash that an etcd
/// snapshot needs, unless bcrypt would cut the password short. Nothing else may change.
/// </summary>
internal sealed class ExportHashDrill(Rig rig, EtcdLab lab, QuickHasher hasher)
{
    private const string Name = "veteran";
    private const int LongestPasswordBytes = 72;

    private UserStore Users => StoredUsers.Parse(lab.Cluster.Leader.StateMachine.Read(UserRules.Key)!.Value.Span)!;

    public async Task RunAsync()
    {
        var fits = !rig.OneIn(3);
        var password = new string('p', LongestPasswordBytes + (fits ? 0 : 1));
        var member = lab.AnyMember;
        await lab.AskAsync<AuthUserAddResponse>(member, new AuthUserAddRequest { Name = Name, Password = password });
        var expected = Users;
        rig.Equal("whether a new password has a bcrypt hash", !PasswordIn(expected).ExportHash.IsEmpty, fits);
        await ForgetHashAsync();

        var login = new AuthenticateRequest { Name = Name, Password = password };
        await lab.AskAsync<AuthenticateResponse>(member, login);
        rig.Equal("the users after a login", Users, expected);
        var hashes = hasher.BcryptHashes;
        await lab.AskAsync<AuthenticateResponse>(member, login);
        rig.Equal("the number of bcrypt hashes for a further login", hasher.BcryptHashes - hashes, 0);
    }

    private static Password PasswordIn(UserStore users) => users.Users.Single(user => user.Name == Name).Password;

    private async Task ForgetHashAsync()
    {
        var older = Users;
        PasswordIn(older).ExportHash = ByteString.Empty;
        await using var clerk = lab.Cluster.NewClerk();
        await clerk.CompareAndSwapAsync(UserRules.Key, Users.ToByteArray(), older.ToByteArray());
        await rig.SleepAsync(Rig.Moment);
    }
}
