using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using static RaftKv.Torture.Loads.LoadStore;

namespace RaftKv.Torture.Loads;

/// <summary>The recipes of the service <c>Auth</c>.</summary>
internal static class UserRecipes
{
    /// <summary>The name of the recipes whose answers contain a long name.</summary>
    public const string LongName = "long-name";

    private const string Name = "name";
    private const string Exists = "already exists";
    private const string NotFound = "not found";
    private const string NotGranted = "not granted";

    /// <summary>Changes of the users run one after the other.</summary>
    private const int Changes = 25;

    /// <summary>Each hash of a password takes a tenth of a second.</summary>
    private const int Hashes = 2;

    private static readonly Permission _permission = new() { Key = Bytes("key") };

    public static IEnumerable<Recipe> All =>
    [
        Recipe.Many("Auth/AuthStatus", 250, new AuthStatusRequest()),
        Recipe.Many("Auth/AuthDisable", Changes, new AuthDisableRequest()),
        Recipe.Many("Auth/AuthEnable", Changes, (store, _) => AsRootAsync(store, new AuthEnableRequest())),
        Recipe.Many("Auth/Authenticate", Hashes, (store, _) => AsRootAsync(store, LoadUsers.Root)),
        Change("UserAdd", LoadUsers.WithoutPassword(Name), Exists),
        Change("UserDelete", new AuthUserDeleteRequest { Name = Name }, NotFound),
        Change("UserChangePassword", new AuthUserChangePasswordRequest { Name = Name }),
        Change("UserGrantRole", new AuthUserGrantRoleRequest { User = Name, Role = Name }),
        Change("UserRevokeRole", new AuthUserRevokeRoleRequest { Name = Name, Role = Name }, NotGranted),
        Change("RoleAdd", new AuthRoleAddRequest { Name = Name }, Exists),
        Change("RoleDelete", new AuthRoleDeleteRequest { Role = Name }, NotFound),
        Change("RoleGrantPermission", new AuthRoleGrantPermissionRequest { Name = Name, Perm = _permission }),
        Change("RoleRevokePermission", new AuthRoleRevokePermissionRequest { Role = Name }, NotGranted),
        Read("UserList", new AuthUserListRequest(), (users, text) => users.AddUserAsync(text)),
        Read("RoleList", new AuthRoleListRequest(), (users, text) => users.AddRoleAsync(text)),
        Read("UserGet", new AuthUserGetRequest { Name = Name }, async (users, text) =>
        {
            await users.AddUserAsync(Name);
            await users.AddRoleAsync(text);
            await users.GrantRoleAsync(Name, text);
        }),
        Read("RoleGet", new AuthRoleGetRequest { Role = Name }, async (users, text) =>
        {
            await users.AddRoleAsync(Name);
            await users.GrantPermissionAsync(Name, new Permission { Key = Bytes(text) });
        }),
    ];

    private static Recipe Change(string method, IMessage request, string? error = null) =>
        Recipe.Many($"Auth/{method}", Changes, async (store, _) =>
        {
            await store.Users.AddUserAsync(Name);
            await store.Users.AddRoleAsync(Name);
            return new(request) { Error = error };
        });

    /// <summary>One long text makes the answer large. Many users take long: each change writes all.</summary>
    private static Recipe Read(string method, IMessage request, Func<LoadUsers, string, Task> prepare) =>
        new($"Auth/{method}", LongName, 250, async (store, size) =>
        {
            var bytes = size.Of(2 * MediumBytes);
            await prepare(store.Users, new string('n', bytes));
            return new(request) { AnswerBytes = bytes };
        });

    private static async Task<Workload> AsRootAsync(LoadStore store, IMessage request)
    {
        await store.Users.EnableAsync();
        return new(request);
    }
}
