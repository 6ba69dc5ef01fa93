using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Loads;

/// <summary>Creates the users and roles of one load, and removes them again.</summary>
/// <param name="client">Returns the client of the leader.</param>
internal sealed class LoadUsers(Func<GrpcClient> client)
{
    private bool _hasChanged;

    /// <summary>The login of the administrator.</summary>
    public static AuthenticateRequest Root { get; } = new() { Name = "root", Password = "secret" };

    /// <summary>The administrator's token; <see langword="null"/> while authentication is off.</summary>
    public string? Token { get; private set; }

    /// <summary>The headers that each call needs.</summary>
    public (string Name, string Value)[] Headers => Token is null ? [] : [("token", Token)];

    public static AuthUserAddRequest WithoutPassword(string name) =>
        new() { Name = name, Options = new() { NoPassword = true } };

    public Task AddUserAsync(string name) => ChangeAsync("UserAdd", WithoutPassword(name));

    public Task AddRoleAsync(string name) => ChangeAsync("RoleAdd", new AuthRoleAddRequest { Name = name });

    public Task GrantRoleAsync(string user, string role) =>
        ChangeAsync("UserGrantRole", new AuthUserGrantRoleRequest { User = user, Role = role });

    public Task GrantPermissionAsync(string role, Permission permission) =>
        ChangeAsync("RoleGrantPermission", new AuthRoleGrantPermissionRequest { Name = role, Perm = permission });

    /// <summary>Turns authentication on, and logs in as the administrator.</summary>
    public async Task EnableAsync()
    {
        await ChangeAsync("UserAdd", new AuthUserAddRequest { Name = Root.Name, Password = Root.Password });
        await GrantRoleAsync(Root.Name, "root");
        await ChangeAsync("AuthEnable", new AuthEnableRequest());
        Token = (await CallAsync("Authenticate", Root, AuthenticateResponse.Parser)).Token;
    }

    /// <summary>Turns authentication off, and deletes all users and roles.</summary>
    public async Task CleanAsync()
    {
        if (!_hasChanged)
            return;
        await ChangeAsync("AuthDisable", new AuthDisableRequest());
        Token = null;
        var users = await CallAsync("UserList", new AuthUserListRequest(), AuthUserListResponse.Parser);
        foreach (var user in users.Users)
            await ChangeAsync("UserDelete", new AuthUserDeleteRequest { Name = user });
        var roles = await CallAsync("RoleList", new AuthRoleListRequest(), AuthRoleListResponse.Parser);
        foreach (var role in roles.Roles)
            await ChangeAsync("RoleDelete", new AuthRoleDeleteRequest { Role = role });
        _hasChanged = false;
    }

    private async Task ChangeAsync(string method, IMessage request)
    {
        _hasChanged = true;
        await CallAsync(method, request, Empty.Parser);
    }

    private Task<T> CallAsync<T>(string method, IMessage request, MessageParser<T> parser)
        where T : class, IMessage<T> => client().CallAsync($"/etcdserverpb.Auth/{method}", request, parser, Headers);
}
