using Xunit;

namespace RaftKv.Rigs;

/// <summary>Asserts that something fails with exactly this type, and that the message names the cause.</summary>
internal static class Fails
{
    public static void With<T>(string cause, Action action)
        where T : Exception => Assert.Contains(cause, Assert.Throws<T>(action).Message);

    public static async Task WithAsync<T>(string cause, Func<Task> action)
        where T : Exception => Assert.Contains(cause, (await Assert.ThrowsAsync<T>(action)).Message);
}
