using System.CommandLine;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Node.Commands;

/// <summary><c>client auth</c>: turns the check of users and permissions on and off.</summary>
internal static class AuthCommand
{
    public static Command Create(AuthCalls calls) => new("auth", "Turn authentication on or off.")
    {
        calls.Login,
        calls.Change(
            new("enable", "Check users and permissions from now on. The user root must have the role root."),
            "AuthEnable", _ => new AuthEnableRequest(), "Authentication is on."),
        calls.Change(
            new("disable", "Let every client do everything. Users and roles stay."),
            "AuthDisable", _ => new AuthDisableRequest(), "Authentication is off."),
        calls.Call(new("status", "Print whether it is on."), "AuthStatus", _ => new AuthStatusRequest(), PrintStatus),
    };

    private static void PrintStatus(ParseResult parsed, byte[] response)
    {
        var isOn = AuthStatusResponse.Parser.ParseFrom(response).Enabled;
        JsonOutput.Print(parsed, new() { ["enabled"] = isOn }, $"Authentication is {(isOn ? "on" : "off")}.");
    }
}
