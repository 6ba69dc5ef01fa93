using System.CommandLine;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary><c>RAFTKV_USER</c> keeps a job's password out of its command line.</summary>
[Collection(nameof(RealProcesses))]
public sealed class UserVariableTests
{
    private const string Variable = "RAFTKV_USER";

    [Theory]
    [InlineData("root:secret", "", "root", "secret")]
    [InlineData("root:with:colons", "", "root", "with:colons")]
    [InlineData("root:secret", "--user alice:own", "alice", "own")]
    public void The_variable_is_the_default_of_the_option(string value, string arguments, string user, string password)
    {
        var login = LoginOf(value, arguments);

        Assert.Equal((user, password), (login?.User, login?.Password));
    }

    [Fact]
    public void An_empty_variable_means_no_login() => Assert.Null(LoginOf("", ""));

    [Fact]
    public void A_variable_without_a_name_is_refused_without_showing_its_password()
    {
        var refusal = Assert.Throws<UsageException>(() => LoginOf(":secret", ""));

        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_neither_takes_the_variable_nor_warns_of_it()
    {
        using var environment = new EnvironmentVariables((Variable, "root:secret"));

        Assert.DoesNotContain(Variables.ForNodes(), setting => setting.Value == "root:secret");
        Assert.DoesNotContain(Variables.Warnings(), warning => warning.Contains(Variable, StringComparison.Ordinal));
    }

    private static Login? LoginOf(string value, string arguments)
    {
        using var environment = new EnvironmentVariables((Variable, value));
        var options = new ClientOptions();
        return options.LoginOf(new RootCommand { options.User }.Parse(arguments));
    }
}
