using Microsoft.EntityFrameworkCore;

namespace Samples;

internal sealed class Accounts(DbContextOptions<Accounts> options) : DbContext(options)
{
    public DbSet<User> Users => Set<User>();
}
